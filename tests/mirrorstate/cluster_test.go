//go:build integration

package mirrorstate

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestStateOutlivesTheConductorsNode(t *testing.T) {
	t.Parallel()
	a := startSource(t)
	a.fillStreams()
	a.addConsumer("ORDERS", "doomed")
	a.fillQueue()
	var places []broker.Place
	for range 3 {
		places = append(places, broker.Place{Data: t.TempDir(), NATS: true})
	}
	cluster := broker.NewCluster(t, places, quick...)
	leader, _, err := cluster.Quorum(a.limited(), cluster.NewClient(t))
	a.must(err)
	b := &site{T: t, node: cluster.Node(leader%3 + 1)}
	b.connect()
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	cluster.Node(leader).Kill()
	a.must(a.stream("ORDERS").DeleteConsumer(a.limited(), "doomed"))
	a.produce("jobs", "three", "four")
	a.expect("the job", a.work("workers", 2), "three four")
	b.awaitCut(a)
	a.node.Kill()
	b.troupe("mirror failover m --yes")
	b.checkStreams()
	b.awaitUnfinished("workers", waiting)
}
