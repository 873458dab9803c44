//go:build integration

package chaos_test

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
)

// mailer is a service that sends one mail for each order. It skips the orders in a set that belongs
// to its database. The mistake is to keep that set in memory.
type mailer struct {
	mailed map[string]bool
	mails  []string
}

func (m *mailer) run(ctx context.Context, me *chaos.Copy) error {
	mailed := m.mailed
	if *mistakes {
		mailed = map[string]bool{}
	}
	client, err := kgo.NewClient(me.Options(kgo.ConsumerGroup("mailer"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(6*time.Second))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		for r := range client.PollFetches(ctx).RecordsAll() {
			err := me.Do(func() {
				if order := string(r.Value); !mailed[order] {
					mailed[order] = true
					m.mails = append(m.mails, order)
				}
			})
			if err != nil {
				return err
			}
		}
		client.CommitUncommittedOffsets(ctx) // the next commit makes up for one that fails
	}
	return nil
}

// TestMailer crashes the only copy of the mailer once. Nothing else makes it see an order twice.
func TestMailer(t *testing.T) {
	chaos.Run(t, short(1, chaos.KillCopy), func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		m := &mailer{mailed: map[string]bool{}}
		service := c.Serve("mailer", 1, m.run)
		orders := writeOrders(t, c, 50, 200*time.Millisecond)
		c.Heal()
		c.AwaitGroup("mailer")
		service.StopAll()
		if !service.Crashed() {
			t.Error("no copy has crashed")
		}
		chaos.NothingLost(t, orders, m.mails)
		chaos.NothingTwice(t, m.mails)
	})
}

// TestSetInMemoryIsFound checks that crashes fall between an effect and its commit, which take a
// moment of the mailer's time.
func TestSetInMemoryIsFound(t *testing.T) {
	out, _, err := runSelf(t, "-test.run=^TestMailer$", "-mistakes", "-chaos.shrink=0")
	found := regexp.MustCompile(`(?s)are there more than once.*seed (\d+) fails.*mailer-1 is killed (after an effect|before a commit)`).FindSubmatch(out)
	if err == nil || found == nil {
		t.Fatalf("the mistake is not found: %v\n%s", err, out)
	}
	if seed, _ := strconv.Atoi(string(found[1])); seed > 5 {
		t.Errorf("the mistake is found only with seed %d", seed)
	}
}

// TestServiceFails checks the sentences for a service that fails. It does so in a process of its
// own.
func TestServiceFails(t *testing.T) {
	for _, f := range []struct {
		name, want string
		run        func(context.Context, *chaos.Copy) error
	}{
		{"error", "service billing fails in copy 1: no database", func(context.Context, *chaos.Copy) error { return errors.New("no database") }},
		{"panic", "service billing fails in copy 1: panic: no index", func(context.Context, *chaos.Copy) error { panic("no index") }},
		{"deaf", "the function of billing-1 has not returned", func(context.Context, *chaos.Copy) error { select {} }},
		{"none", `the plan has the fault "kill copy", and there is no copy`, nil},
	} {
		t.Run(f.name, func(t *testing.T) {
			if !*mistakes {
				out, _, err := runSelf(t, "-test.run=^"+t.Name()+"$", "-mistakes", "-chaos.shrink=0")
				if err == nil || !strings.Contains(string(out), f.want) {
					t.Errorf("want %q, got %v\n%s", f.want, err, out)
				}
				return
			}
			chaos.Run(t, chaos.Plan{Nodes: 1, Kinds: []chaos.Fault{chaos.KillCopy}}, func(_ *testing.T, c *chaos.Cluster) {
				if f.run != nil {
					c.Serve("billing", 1, f.run)
				}
				time.Sleep(time.Second)
			})
		})
	}
}
