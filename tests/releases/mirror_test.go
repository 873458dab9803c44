//go:build integration

package releases

import (
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// sourceAddress is stored in the mirror of each fixture. Package freeport never returns its port.
const sourceAddress = "127.0.0.1:9487"

// TestMirror opens both clusters of a release's mirror, whose target was killed. The target must
// have its copies before the source answers. It then copies on without a command, and is promoted.
func TestMirror(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		listener := listenAsSource(t)
		source := startBroker(t, *recordProgram, filepath.Join(dir, "source"), smallQueues)
		go relay(listener, source.Addr)
		target := startBroker(t, *recordProgram, filepath.Join(dir, "target"), smallQueues)
		for _, topic := range []string{"orders", "promoted", "excluded", "jobs"} {
			clients(source.NewClient).createTopic(t, topic, 1)
			produce(t, source.NewClient(t), numbered(topic, 0), numbered(topic, 1), numbered(topic, 2))
		}
		troupe(t, source, "queue reset workers --topic jobs --to start")
		withoutLogins(source).takeJob(t, "workers", "accept", "value-0")
		troupe(t, target, "mirror create east --exclude-topics excluded --from "+sourceAddress)
		copyOrders(t, source, target, 10)
		troupe(t, target, "mirror promote east --topic promoted --quiet-for 100ms --yes")
		saveExpected(t, dir, describeCopies(t, target))
		target.Kill()
		produce(t, source.NewClient(t), numbered("orders", 19))
		stop(t, source)
	}
	withFixture(t, "mirror", 4, write, func(t *testing.T, _ release, dir string) {
		listener := listenAsSource(t)
		source := startBroker(t, thisProgram, filepath.Join(dir, "source"), smallQueues)
		target := startBroker(t, thisProgram, filepath.Join(dir, "target"), smallQueues)
		from, to := clients(source.NewClient), clients(target.NewClient)
		checkLists(t, describeCopies(t, target), loadExpected(t, dir))
		produce(t, to(t), numbered("promoted", 3))
		err := to(t).ProduceSync(t.Context(), numbered("orders", 0)).FirstErr()
		if !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("a write to a copy: got %v, want a refusal", err)
		}

		go relay(listener, source.Addr)
		from.createTopic(t, "later", 1)
		produce(t, from(t), numbered("later", 0))
		withoutLogins(source).takeJob(t, "workers", "accept", "value-1")
		copyOrders(t, source, target, 20)
		troupe(t, target, "mirror verify east --topic orders")
		troupe(t, target, "mirror promote east --quiet-for 100ms --yes")

		produce(t, to(t), numbered("orders", 1000))
		equal(t, "orders", to.values(t, "orders"), append(from.values(t, "orders"), "value-1000"))
		equal(t, "promoted", to.values(t, "promoted"), append(from.values(t, "promoted"), "value-3"))
		equal(t, "later", to.values(t, "later"), []string{"value-0"})
		equal(t, "excluded", to.values(t, "excluded"), nil)
		withoutLogins(target).takeJob(t, "workers", "accept", "value-2")
		checkLog(t, source.Log()+target.Log())
	})
}

// copyOrders writes transactions from record n on, and commits n as a group's offset. It waits
// until the target has both.
func copyOrders(t *testing.T, source, target *broker.Broker, n int) {
	producer := source.NewClient(t, kgo.TransactionalID("orders"))
	for i := range 6 {
		transact(t, producer, i%3 != 0, numbered("orders", n+i))
	}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, int64(n), -1)
	must(t, kadm.NewClient(source.NewClient(t)).CommitAllOffsets(t.Context(), "billing", offsets))
	await(t, "the group", func() string { return difference(billingOffsets(t, target), billingOffsets(t, source)) })
	await(t, "the copies", func() string {
		got, want := map[string][]string{}, map[string][]string{}
		clients(target.NewClient).describeTopic(t, "orders", got)
		clients(source.NewClient).describeTopic(t, "orders", want)
		for name := range want {
			if d := difference(got[name], want[name]); d != "" {
				return name + ": " + d
			}
		}
		return ""
	})
}

func billingOffsets(t *testing.T, b *broker.Broker) (lines []string) {
	admin := kadm.NewClient(b.NewClient(t))
	defer admin.Close()
	offsets, err := admin.FetchOffsets(t.Context(), "billing")
	must(t, err)
	for _, o := range offsets.Sorted() {
		lines = append(lines, fmt.Sprint(o.Topic, " at ", o.At))
	}
	return lines
}

func describeCopies(t *testing.T, target *broker.Broker) map[string][]string {
	lists := map[string][]string{"billing": billingOffsets(t, target)}
	for _, topic := range []string{"orders", "promoted", "jobs"} {
		clients(target.NewClient).describeTopic(t, topic, lists)
	}
	return lists
}

// listenAsSource takes sourceAddress until the test ends, so that the mirror can reach no other
// program there. It waits while another test has the address.
func listenAsSource(t *testing.T) (listener net.Listener) {
	await(t, "the address of the source", func() string {
		var err error
		listener, err = net.Listen("tcp", sourceAddress)
		if err != nil {
			return err.Error()
		}
		return ""
	})
	t.Cleanup(func() { listener.Close() })
	return listener
}

// relay forwards connections to an address until the listener is closed.
func relay(listener net.Listener, address string) {
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the mirror connects again after an error
		to.Close()
	}
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", address)
		if err != nil {
			client.Close()
			continue
		}
		go forward(client, server)
		go forward(server, client)
	}
}
