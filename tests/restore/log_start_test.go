//go:build integration

package restore

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestLostLogStartDeletesNoNewRecords(t *testing.T) { afterEachLoss(t, testLostLogStart) }

// testLostLogStart has node 2 return with an empty log that starts among the new records, and then
// be the only replica.
func testLostLogStart(t *testing.T, lose func(*cluster)) {
	c := newPair(t)
	client := c.NewClient(t)
	c.write(client, "kept", 3)
	c.leavePair()
	c.write(client, "lost", 10)
	offsets := kadm.Offsets{}
	offsets.AddOffset("pair", 0, 13, -1)
	wait.Until(c.t, patience, "records deleted", func() bool {
		deleted, err := kadm.NewClient(client).DeleteRecords(c.context(), offsets)
		one, found := deleted.Lookup("pair", 0)
		return err == nil && found && one.Err == nil
	})
	lose(c)
	client = c.NewClient(t)
	c.write(client, "new", 20)
	c.Node(2).Start()
	wait.Until(c.t, patience, "node 2 in sync", func() bool {
		_, inSync, err := broker.Topic(t.Context(), client, "pair")
		return err == nil && len(inSync[0]) == 2
	})
	c.troupe("partition", "move", "pair/0", "--to", "2", "--wait", "-b", c.Node(3).Addr)
	if all := c.ReadAll(t, "pair", 1); len(all) != 23 {
		t.Errorf("node 2 has %d records, want 23", len(all))
	}
}
