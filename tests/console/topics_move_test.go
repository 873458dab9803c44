//go:build integration

package console

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestCancelMove(t *testing.T) {
	n, cluster := startThree(t)
	_, err := n.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	awaitTopic(t, n.Kafka, "orders")
	client := admin.NewClient(n.Kafka)
	moves := []admin.Move{{Topic: "orders", Replicas: []int32{1}}}
	_, err = client.StartMoves(t.Context(), moves, admin.MoveOptions{})
	must(t, err)
	must(t, client.AwaitMoves(t.Context(), moves, func(int) {}))
	// A replica on a node that is down never catches up, so the move lasts.
	controller, _, err := cluster.Quorum(t.Context(), n.Kafka)
	must(t, err)
	down := int32(3)
	if controller == down {
		down = 2
	}
	cluster.Node(down).Kill()
	tab := n.open(t)
	await := func(isMoving bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
			tab.Visit("partitions?topic=orders")
			if shown := tab.Text("main"); strings.Contains(shown, "Cancel move") == isMoving {
				return
			} else if time.Now().After(end) {
				t.Fatalf("want a move: %t, got:\n%s", isMoving, shown)
			}
		}
	}
	for _, inBrowser := range []bool{true, false} {
		var request kadm.AlterPartitionAssignmentsReq
		request.Assign("orders", 0, []int32{1, down})
		results, err := n.Admin.AlterPartitionAssignments(t.Context(), request)
		must(t, cmp.Or(err, results.Error()))
		await(true)
		tab.Follow("Cancel move")
		if inBrowser {
			tab.Confirm()
			tab.Expect("is cancelled")
		} else {
			topicsShown(t, tab)()
		}
		await(false)
	}
}
