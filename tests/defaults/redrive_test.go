//go:build integration

package defaults

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/sdk"
)

// handleUntil runs a Go group of the topic orders until it has committed a value, and returns the
// values that it has got. It gives up on the value fails.
func (c cluster) handleUntil(group, last, fails string) (got []string) {
	c.t.Helper()
	client, err := sdk.Connect(c.ctx, c.Nodes[0].Addr)
	c.must(err)
	defer client.Close()
	ctx, stop := context.WithTimeout(c.ctx, patience)
	defer stop()
	g := sdk.NewTopic(client, "orders", sdk.String()).Group(group)
	g.Parallel = 1
	c.must(g.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		got = append(got, r.Value)
		if r.Value == last {
			stop()
		} else if r.Value == fails {
			return sdk.Final(errors.New("it fails"))
		}
		return nil
	}))
	return got
}

func TestARedriveRepeatsNothingForOtherGroups(t *testing.T) {
	c := startForQueues(t)
	c.run("topic create orders orders.dead-letters -p 1")
	c.write("orders", 0, "old", "new")
	c.handleUntil("billing", "new", "old")
	c.handleUntil("shipping", "new", "")
	if out, err := c.try("group redrive billing"); err == nil || !strings.Contains(out, "(shipping)") {
		t.Fatalf("%v: %s", err, out)
	}
	c.run("group redrive billing --repeat-for-others")
	c.write("orders", 0, "last")
	if _, err := c.admin.DeleteGroup(c.ctx, "billing.redrive"); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("the deletion of the redrive's progress: %v", err)
	}
	c.run("group delete billing.redrive --force")
	for group, want := range map[string]string{"billing": "old last", "shipping": "last"} {
		if got := strings.Join(c.handleUntil(group, "last", ""), " "); got != want {
			t.Errorf("%s has got %q, want %q", group, got, want)
		}
	}
}
