//go:build integration

package kinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	tenantUser, tenantPassword = "tenant", "the-password-of-the-tenant"
	// The tenant may write to the topics with its prefix, except tenantDenied.
	tenantPrefix, tenantTopic, tenantDenied = "tenant-", "tenant-orders", "tenant-payroll"
	tenantQuota, tenantRate                 = "producer_byte_rate", 1 << 20
	// tenantACLLag is how far the ACLs of a standby may be behind: about ten seconds, by the manual.
	tenantACLLag = 15 * time.Second
)

func init() {
	register(kind{name: "rights", title: "Users, ACLs and quotas", topics: []string{tenantTopic},
		promise: "A user logs in, keeps its quota, and may do just what it could. Grants and revocations last.",
		build: func(s *site) workload {
			return &tenantRights{site: s, records: s.newLedger(), changes: s.newLedger()}
		}})
}

type tenantRights struct {
	site *site
	// Each of changes lets a guest read, except that every third revokes the one before.
	records, changes *ledger
	steps            int
	client           *kgo.Client
}

func (r *tenantRights) create(ctx context.Context) error {
	write := func(topic string, pattern kadm.ACLPattern) *kadm.ACLBuilder {
		return kadm.NewACLs().Topics(topic).ResourcePatternType(pattern).Operations(kadm.OpWrite)
	}
	return cmp.Or(r.site.createTopic(ctx, tenantTopic, 1), r.site.createTopic(ctx, tenantDenied, 1),
		r.provision(ctx, r.site), r.grant(ctx, write(tenantPrefix, kadm.ACLPatternPrefixed).Allow("User:"+tenantUser)),
		r.grant(ctx, write(tenantDenied, kadm.ACLPatternLiteral).Deny("User:"+tenantUser)))
}

func (r *tenantRights) provision(ctx context.Context, at *site) error {
	users, err := kadm.NewClient(at.admin).AlterUserSCRAMs(ctx, nil,
		[]kadm.UpsertSCRAM{{User: tenantUser, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: tenantPassword}})
	return cmp.Or(err, users.Error(), alterTenantQuota(ctx, at, false))
}

func alterTenantQuota(ctx context.Context, at *site, removes bool) error {
	results, err := kadm.NewClient(at.admin).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(tenantUser)}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: tenantQuota, Value: tenantRate, Remove: removes}}}})
	if err != nil {
		return err
	}
	return results[0].Err
}

func (r *tenantRights) grant(ctx context.Context, acl *kadm.ACLBuilder) error {
	results, err := kadm.NewClient(r.site.admin).CreateACLs(ctx, acl)
	if err != nil {
		return err
	}
	return results[0].Err
}

func (r *tenantRights) revoke(ctx context.Context, filter *kadm.ACLBuilder) error {
	results, err := kadm.NewClient(r.site.admin).DeleteACLs(ctx, filter)
	for _, result := range results {
		err = cmp.Or(err, result.Err)
	}
	return err
}

func tenantGuest(id int) string { return fmt.Sprint("User:guest-", id) }

// tenantReaders returns the ACL of some guests, or a filter for those of all.
func tenantReaders(guests ...string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(tenantTopic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).
		Allow(guests...).AllowHosts("*")
}

func (r *tenantRights) start(context.Context) (err error) {
	r.client, err = kgo.NewClient(r.site.options(tenantUser, tenantPassword)...)
	return err
}

func (r *tenantRights) stop() {
	if r.client != nil {
		r.client.Close()
		r.client = nil
	}
}

func (r *tenantRights) isRevocation(id int) bool {
	return r.changes.has(id) && (id-r.changes.first)%3 == 2
}

func (r *tenantRights) step(ctx context.Context) error {
	r.steps++
	if r.steps%8 != 1 {
		return r.records.record(func(id int) error { return sendRecord(ctx, r.client, numbered(tenantTopic, id)) })
	}
	return r.changes.record(func(id int) error { return r.change(ctx, id) })
}

func (r *tenantRights) change(ctx context.Context, id int) error {
	if r.isRevocation(id) {
		return r.revoke(ctx, tenantReaders(tenantGuest(id-1)))
	}
	return r.grant(ctx, tenantReaders(tenantGuest(id)))
}

// resume repeats the changes that a failover may have lost. A failback keeps revocations on the
// old primary, and its verification fails until both clusters agree.
func (r *tenantRights) resume(ctx context.Context, after setback) (err error) {
	for id := r.changes.first; r.changes.has(id) && after.mirror != "" && err == nil; id++ {
		if r.changes.entry(id).began.Add(tenantACLLag).After(after.from) {
			err = insist(ctx, func() error { return r.change(ctx, id) })
		}
	}
	return err
}

func (r *tenantRights) check(ctx context.Context) error {
	switch err := sendRecord(ctx, r.client, numbered(tenantDenied, 0)); {
	case err == nil:
		return final{errors.New("the user has written to a topic that is denied to it")}
	case !errors.Is(err, kerr.TopicAuthorizationFailed):
		return err
	}
	records, err := r.site.read(ctx, tenantTopic)
	return cmp.Or(err, r.records.exactlyOnce(idsOf(records)), r.checkUser(ctx), r.checkGuests(ctx))
}

// checkUser logs in anew, since a connection can outlast its password.
func (r *tenantRights) checkUser(ctx context.Context) error {
	user, err := kadm.NewOptClient(r.site.options(tenantUser, tenantPassword)...)
	if err != nil {
		return err
	}
	defer user.Close()
	topics, err := user.ListTopics(ctx)
	if err != nil || !slices.Equal(topics.Names(), []string{tenantTopic, tenantDenied}) {
		return errors.Join(fmt.Errorf("the user sees the topics %v", topics.Names()), err)
	}
	quotas, err := kadm.NewClient(r.site.admin).DescribeClientQuotas(ctx, true,
		[]kadm.DescribeClientQuotaComponent{{Type: "user", MatchName: new(tenantUser)}})
	want := kadm.ClientQuotaValues{{Key: tenantQuota, Value: tenantRate}}
	if err == nil && (len(quotas) != 1 || !slices.Equal(quotas[0].Values, want)) {
		return fmt.Errorf("the user's quota is missing: it has %v", quotas)
	}
	return err
}

func (r *tenantRights) checkGuests(ctx context.Context) error {
	results, err := kadm.NewClient(r.site.admin).DescribeACLs(ctx, tenantReaders())
	if err != nil {
		return err
	}
	mayRead := map[string]bool{}
	for _, acl := range results[0].Described {
		mayRead[acl.Principal] = true
	}
	var lost, widened []int
	for _, id := range r.changes.owed() {
		switch e := r.changes.entry(id); {
		case r.site.mayHaveUndone(e.began, e.acknowledged.Add(tenantACLLag)), r.isRevocation(id + 1):
		case !r.isRevocation(id) && !mayRead[tenantGuest(id)]:
			lost = append(lost, id)
		case r.isRevocation(id) && r.changes.isOwed(id-1) && mayRead[tenantGuest(id-1)]:
			widened = append(widened, id-1)
		}
	}
	return cmp.Or(results[0].Err, listError("granted but missing", lost), listError("revoked but back", widened))
}

func (r *tenantRights) remove(ctx context.Context) error {
	users, err := kadm.NewClient(r.site.admin).AlterUserSCRAMs(ctx,
		[]kadm.DeleteSCRAM{{User: tenantUser, Mechanism: kadm.ScramSha256}}, nil)
	all := kadm.NewACLs().Topics(tenantPrefix, tenantTopic, tenantDenied).ResourcePatternType(kadm.ACLPatternAny).
		Operations(kadm.OpAny).Allow().AllowHosts().Deny().DenyHosts()
	return cmp.Or(err, users.Error(), alterTenantQuota(ctx, r.site, true), r.revoke(ctx, all),
		r.site.deleteTopics(ctx, tenantTopic, tenantDenied))
}

// plantLoss removes the ACLs of the guests.
func (r *tenantRights) plantLoss(ctx context.Context) error { return r.revoke(ctx, tenantReaders()) }
