//go:build integration

package kinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/blocks"
)

const (
	// The leaver is blocked, and the returner was.
	teamLeaver, teamReturner, teamPassword = "leaver", "returner", "the-password-of-the-team"
	// Each topic has a budget of its own name. One record fills the second.
	teamTopic, teamFullTopic = "team-orders", "team-hoard"
)

func init() {
	register(kind{name: "teams", title: "Blocks and budgets", topics: []string{teamTopic}, needsNewestLevel: true,
		promise: "A blocked user stays out, and a lifted block stays lifted. Only a full budget refuses records.",
		build:   func(s *site) workload { return &team{site: s, records: s.newLedger()} }})
}

type team struct {
	site    *site
	records *ledger
	client  *kgo.Client
}

func (s *site) runAll(ctx context.Context, commands ...[]string) error {
	for _, command := range commands {
		if _, err := s.troupe(ctx, command...); err != nil {
			return err
		}
	}
	return nil
}

func (t *team) create(ctx context.Context) error {
	return cmp.Or(t.site.createTopic(ctx, teamTopic, 1), t.site.createTopic(ctx, teamFullTopic, 1),
		t.provision(ctx, t.site), t.setLimits(ctx, t.site), t.site.runAll(ctx,
			[]string{"user", "block", teamLeaver, "--in-advance"},
			[]string{"user", "block", teamReturner, "--in-advance"},
			[]string{"user", "unblock", teamReturner}))
}

func (t *team) setLimits(ctx context.Context, at *site) error {
	return at.runAll(ctx, []string{"budget", "set", teamTopic, "--bytes", "1GiB", "--partitions", "10"},
		[]string{"budget", "set", teamFullTopic, "--bytes", "1"})
}

func (t *team) provision(ctx context.Context, at *site) error {
	users, err := kadm.NewClient(at.admin).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: teamLeaver, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: teamPassword},
		{User: teamReturner, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: teamPassword}})
	return cmp.Or(err, users.Error())
}

func (t *team) start(context.Context) (err error) {
	t.client, err = t.site.client()
	return err
}

func (t *team) stop() {
	if t.client != nil {
		t.client.Close()
		t.client = nil
	}
}

func (t *team) step(ctx context.Context) error {
	return t.records.record(func(id int) error { return sendRecord(ctx, t.client, numbered(teamTopic, id)) })
}

func (t *team) logIn(ctx context.Context, user string) error {
	client, err := kadm.NewOptClient(t.site.options(user, teamPassword)...)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.ListTopics(ctx)
	return err
}

func (t *team) check(ctx context.Context) error {
	switch err := t.logIn(ctx, teamLeaver); {
	case err == nil:
		return final{errors.New("the blocked user has logged in")}
	case !blocks.IsRefusal(err):
		return err
	}
	if err := sendRecord(ctx, t.client, numbered(teamFullTopic, 0)); !errors.Is(err, kerr.PolicyViolation) {
		return fmt.Errorf("the full budget has answered a record with %v", err)
	}
	records, err := t.site.read(ctx, teamTopic)
	return cmp.Or(err, t.records.exactlyOnce(idsOf(records)), t.logIn(ctx, teamReturner))
}

func (t *team) remove(ctx context.Context) error {
	return cmp.Or(t.site.deleteTopics(ctx, teamTopic, teamFullTopic), t.site.runAll(ctx,
		[]string{"user", "unblock", teamLeaver},
		[]string{"budget", "unset", teamTopic},
		[]string{"budget", "unset", teamFullTopic}))
}

// plantLoss removes the budget that is full.
func (t *team) plantLoss(ctx context.Context) error {
	return t.site.runAll(ctx, []string{"budget", "unset", teamFullTopic})
}
