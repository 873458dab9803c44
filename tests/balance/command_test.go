//go:build integration

package balance

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestCommand(t *testing.T) {
	c := startUneven(t)
	c.expect("admin", "cluster balance --throttle fast", 2, "write a size")
	c.expect("admin", "cluster balance --dry-run --throttle 1MiB", 0, "0 → 8", "8 moves, 2 MiB to copy: about 3 s at 1 MiB/s")

	t.Log("an operator's move and its throttle stay as they are")
	const operatorsRate = "follower.replication.throttled.rate"
	c.set(operatorsRate, "1", 3)
	c.expect("admin", "config set topic orders follower.replication.throttled.replicas=0:3", 0)
	c.expect("admin", "partition move orders/0 --to 1,3", 0)
	c.awaitMoving(some)
	c.expect("admin", "cluster balance", 1, "other moves are in progress")
	c.awaitMoving(func(count int) bool { return count == 1 })
	c.expect("admin", "partition move orders/0 --cancel", 0)
	c.awaitMoving(none)

	t.Log("an interrupt cancels the moves")
	var out strings.Builder
	slow := c.command("admin", "cluster", "balance", "--throttle", "1KiB")
	slow.Stdout = &out
	slow.Stderr = &out
	c.must(slow.Start())
	defer slow.Process.Kill()
	c.awaitMoving(some)
	c.must(slow.Process.Signal(os.Interrupt))
	if err := slow.Wait(); err == nil || !strings.Contains(out.String(), "the others are cancelled") {
		t.Fatalf("the command ended with %v: %s", err, &out)
	}
	c.awaitMoving(none)
	wait.NoError(c.t, patience, c.checkNoThrottle)

	t.Log("the throttle holds")
	var done struct {
		admin.BalancePlan
		Result admin.BalanceProgress
	}
	before, began := c.replicas(), time.Now()
	c.must(json.Unmarshal([]byte(c.expect("admin", "cluster balance --throttle 512KiB --json", 0)), &done))
	c.awaitReplicas(before, done.Moves)
	result := done.Result
	isComplete := result.Done == result.Moves && result.Done >= 8 && result.Copied >= max(done.Bytes, 2<<20)
	// A quota saves up for a second, and the last batch is a debt.
	if took := time.Since(began); took < 1500*time.Millisecond || !isComplete {
		t.Errorf("after %v: %+v", took, done)
	}
	if result.Moves != len(done.Moves) {
		t.Errorf("%d moves were printed and %d made", len(done.Moves), result.Moves)
	}
	c.awaitEven(true)
	c.expect("admin", "cluster balance", 0, "the cluster is balanced")
	c.expect("admin", "config describe broker 3", 0, operatorsRate)
}

// addUser adds a user who may describe the cluster and its settings, and has rights on some topics.
func (c *cluster) addUser(user string, topics *kadm.ACLBuilder) {
	c.t.Helper()
	_, err := c.kadm.AlterUserSCRAMs(c.t.Context(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096,
		Password: password}})
	c.must(err)
	for _, rights := range []*kadm.ACLBuilder{topics, kadm.NewACLs().Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs)} {
		_, err := c.kadm.CreateACLs(c.t.Context(), rights.Allow("User:"+user).ResourcePatternType(kadm.ACLPatternLiteral))
		c.must(err)
	}
}

func TestHotPartitionsAndRights(t *testing.T) {
	c := startCluster(t, 1)
	c.createTopic(topic, 4)
	c.createTopic("other", 1)
	c.addUser("reader", kadm.NewACLs().Topics(topic).Operations(kadm.OpRead))
	c.addUser("watcher", kadm.NewACLs().Topics(topic).Operations(kadm.OpDescribe))
	c.addUser("stranger", kadm.NewACLs().Topics("other").Operations(kadm.OpRead))
	// doctor returns a user's diagnosis while the partition is hot.
	doctor := func(user string) (output string) {
		wait.NoError(c.t, patience, func() error {
			out, _ := c.command(user, "doctor").CombinedOutput() // findings set the exit code
			still, _ := c.command("admin", "doctor").CombinedOutput()
			output = string(out)
			if !strings.Contains(string(still), "hot-partition") || strings.Contains(output, "hot-partition") == (user == "stranger") {
				c.fill(topic, 2, "big\x1b[31m", 4<<20)
				return fmt.Errorf("%s gets: %s", user, out)
			}
			return nil
		})
		return output
	}
	c.fill(topic, 2, "big\x1b[31m", 32<<20)
	if out := doctor("reader"); !strings.Contains(out, "orders/2 gets") || !strings.Contains(out, `100 % have the key "big\x1b[31m"`) {
		t.Errorf("the reader gets: %s", out)
	}
	if out := doctor("watcher"); strings.Contains(out, "big") || !strings.Contains(out, "only to users who may read") {
		t.Errorf("the watcher gets: %s", out)
	}
	if out := doctor("stranger"); strings.Contains(out, topic) {
		t.Errorf("the stranger gets: %s", out)
	}
	c.expect("reader", "cluster balance --dry-run", 1, "DESCRIBE on all topics")
}
