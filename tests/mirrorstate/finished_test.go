//go:build integration

package mirrorstate

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
)

func TestFinishedMessagesAreNoGap(t *testing.T) {
	t.Parallel()
	a, b := startSource(t), startSite(t)
	streams := []jetstream.StreamConfig{{Name: "WORK", Retention: jetstream.WorkQueuePolicy},
		{Name: "INTEREST", Retention: jetstream.InterestPolicy}, {Name: "LAST", MaxMsgs: 1},
		{Name: "KEY", MaxMsgsPerSubject: 1}, {Name: "PURGED"}}
	send := func(name string, values ...string) {
		for _, value := range values { // an id would hold the log start
			_, err := a.js.Publish(a.limited(), name, []byte(value))
			a.must(err)
		}
	}
	for _, c := range streams {
		_, err := a.js.CreateStream(a.limited(), c)
		a.must(err)
		a.addConsumer(c.Name, "worker")
		send(c.Name, "a")
	}
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	b.node.Kill()
	for _, c := range streams {
		for _, value := range []string{"b", "c", "d"} {
			a.consume(c.Name, "worker", 1)
			send(c.Name, value)
		}
	}
	a.must(a.stream("PURGED").Purge(a.limited(), jetstream.WithPurgeKeep(1)))
	for _, c := range streams {
		a.eventually("the log start of "+c.Name, "3", func() string {
			starts, _ := kadm.NewClient(a.kafka).ListStartOffsets(a.limited(), c.Name) // the result shows it
			return fmt.Sprint(starts[c.Name][0].Offset)
		})
	}
	b.start()
	b.awaitCut(a)
	a.node.Kill()
	b.troupe("mirror failover m --yes")
	for _, c := range streams {
		b.expect(c.Name, b.messages(c.Name), "4d")
		b.expect("its consumers", b.consumers(c.Name), "worker:3/0")
		b.expect("its next message", b.consume(c.Name, "worker", 1), "d")
	}
}
