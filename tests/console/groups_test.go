//go:build integration

package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// groupsJoin returns a member that has got records, and commits nothing.
func groupsJoin(t *testing.T, n *node, group string, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	client := n.NewClient(t, append(more, loginOf(administrator), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(), kgo.ClientID(browser.Hostile), kgo.HeartbeatInterval(200*time.Millisecond))...)
	must(t, client.PollFetches(t.Context()).Err())
	broker.AwaitCoordinators(t, n.Kafka)
	return client
}

func groupsCommitted(t *testing.T, n *node, group string) (all string) {
	t.Helper()
	committed, err := n.Admin.FetchOffsets(t.Context(), group)
	must(t, err)
	for _, o := range committed.Sorted() {
		all += fmt.Sprintf("%s/%d=%d ", o.Topic, o.Partition, o.At)
	}
	return strings.TrimSpace(all)
}

func TestGroups(t *testing.T) {
	t.Parallel()
	n := startSecured(t, "offsets.topic.num.partitions=2")
	topicsFill(t, n, "orders", 10, 20)
	topicsFill(t, n, "orders.dead-letters", 1)
	topicsFill(t, n, "returns", 1)
	topicsCommit(t, n, "billing", "orders", 10, 15)
	topicsCommit(t, n, browser.Hostile, "orders", 2, 4)
	t.Run("pages", func(t *testing.T) { groupsPages(t, n) })
	t.Run("few rights", func(t *testing.T) {
		n.addUser(t, "ann", kadm.NewACLs().Topics("orders").Groups("billing").Operations(kadm.OpDescribe))
		tab := n.openAs(t, "ann")
		tab.Visit("groups")
		tab.ExpectNot("injected", "modern")
		tab.Follow("billing")
		tab.Expect("15\t20\t5")
		tab.ExpectNot("Reset", "Delete", "Dead letters", "./record?")
		if status := tab.Visit("reset-offsets?group=billing"); status != http.StatusForbidden {
			t.Errorf("a reset has the status %d", status)
		}
	})
	t.Run("changes", func(t *testing.T) { groupsChanges(t, n) })
}

func groupsPages(t *testing.T, n *node) {
	groupsJoin(t, n, "modern", kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
	static := groupsJoin(t, n, "billing", kgo.InstanceID("till-1"))
	tab := n.openAs(t, administrator)
	tab.Visit("groups")
	tab.Expect(browser.Hostile, "KIP-848", "5\t5 h")
	tab.Audit("groups")
	tab.Follow("modern")
	tab.Expect("orders 0–1")
	tab.Visit(web.GroupURL("billing"))
	tab.Expect("till-1", "orders 0–1", "15\t20\t5", "orders.dead-letters", "Redrive")
	tab.Audit("group")
	tab.Follow("Reset offsets")
	tab.Expect("Members would overwrite the offsets")
	if status := tab.Follow("Preview"); status != http.StatusConflict {
		t.Errorf("the reset of a group with members has the status %d", status)
	}
	tab.Visit(web.GroupURL("billing"))
	tab.Follow("Remove")
	tab.Expect("It is alive", "--force")
	static.Close() // a static member does not leave
	topicsShown(t, tab)()
	tab.Visit(web.GroupURL("billing"))
	tab.Expect("has no active consumers")
	static = groupsJoin(t, n, "billing", kgo.InstanceID("till-2"))
	tab.Visit("remove-member?group=billing&member=till-2")
	static.Close()
	tab.Confirm()
	tab.Expect("The member is removed", "has no active consumers")
}

func groupsChanges(t *testing.T, n *node) {
	tab := n.openAs(t, administrator)
	restore := func() {
		topicsCommit(t, n, browser.Hostile, "orders", 2, 4)
		topicsCommit(t, n, browser.Hostile, "returns", 1)
	}
	ask := func(button string, fields ...string) {
		restore()
		tab.Visit(web.GroupURL(browser.Hostile))
		tab.Follow(button)
		if len(fields) > 0 {
			tab.Fill(fields...)
			tab.Follow("Preview")
		}
	}
	confirm := func(want string) {
		t.Helper()
		for i, do := range []func(){topicsShown(t, tab), func() { tab.Confirm() }} {
			restore()
			do()
			if got := groupsCommitted(t, n, browser.Hostile); got != want {
				t.Errorf("after way %d the offsets are %q, want %q:\n%s", i, got, want, tab.Text("main"))
			}
		}
	}
	ask("Reset offsets", "to", "time", "time", "yesterday")
	tab.Expect("is not a valid time")
	tab.Audit("group-reset")
	ask("Reset offsets", "to", "time", "time", "3h 30min ago", "zone", "+02:00")
	tab.Expect("UTC+02:00", "skip 18")
	tab.Audit("group-reset-preview")
	confirm("orders/0=7 orders/1=17 returns/0=1")
	ask("Reset offsets", "to", "shift", "shift", "-3", "partitions", "1")
	confirm("orders/0=2 orders/1=1 returns/0=1")
	ask("Reset offsets", "to", "end", "topic", "*")
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "returns"}).FirstErr())
	confirm("orders/0=10 orders/1=20 returns/0=1")
	ask("Delete offsets")
	confirm("returns/0=1")
	ask("Delete group")
	confirm("")
}
