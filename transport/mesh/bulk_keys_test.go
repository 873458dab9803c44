package mesh

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/wait"
)

// openTapped opens a node whose bulk listener is reached through a proxy, and returns what the
// proxy passes to it.
func openTapped(t *testing.T, o Options) (*testNode, *syncBuilder) {
	tap, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var copies sync.WaitGroup
	t.Cleanup(func() {
		tap.Close()
		copies.Wait()
	})
	o.Bulk.Advertise = tap.Addr().String()
	node, seen := open(t, o), new(syncBuilder)
	copies.Go(func() {
		for {
			from, err := tap.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", node.BulkAddr())
			if err != nil {
				from.Close()
				return
			}
			copies.Go(func() {
				io.Copy(to, io.TeeReader(from, seen))
				to.Close()
			})
			copies.Go(func() {
				io.Copy(from, to)
				from.Close()
			})
		}
	})
	return node, seen
}

func TestRecordsAreEncryptedWithoutCertificates(t *testing.T) {
	for _, encrypts := range []bool{true, false} {
		receiver, seen := openTapped(t, options("tapped", 1))
		o := options("tapped", 2, receiver.Addr())
		o.EncryptBulk = encrypts
		sender := open(t, o)
		linked(t, receiver, sender)
		env, records := fetched(sender, receiver, 1, 0), strings.Repeat("wages", 100_000)
		env.Message = &message.ReplicaFetched{Batches: []byte(records)}
		sender.Send(env)
		wait.Until(t, patience, "the records arrive", func() bool { return len(receiver.received()) == 1 })
		if string(receiver.received()[0].Message.(*message.ReplicaFetched).Batches) != records {
			t.Error("the records have changed")
		}
		if isReadable := strings.Contains(seen.String(), "wageswages"); isReadable == encrypts {
			t.Errorf("with EncryptBulk=%v, the records are readable on the way: %v", encrypts, isReadable)
		}
	}
}

func TestOnlyTheListenersOwnKeyIsAccepted(t *testing.T) {
	listener := open(t, options("keys", 1))
	dial := func(secret string, at bulkEndpoint) (isEncrypted bool, err error) {
		m := &Mesh{opts: Options{Secret: secret, EncryptBulk: true}}
		conn, err := m.dialEndpoint(t.Context(), at)
		if err != nil {
			return false, err
		}
		_, isEncrypted = conn.(*tls.Conn)
		return isEncrypted, conn.Close()
	}
	at := *listener.bulk.endpoint
	if isEncrypted, err := dial(listener.o.Secret, at); isEncrypted || err != nil {
		t.Errorf("a node of the previous release is sent TLS: %v, %v", isEncrypted, err)
	}
	at.hasKey = true
	if _, err := dial("another secret", at); !errors.Is(err, errBulkKey) {
		t.Errorf("another secret: %v", err)
	}
	at.token[0]++
	if _, err := dial(listener.o.Secret, at); !errors.Is(err, errBulkKey) {
		t.Errorf("another process: %v", err)
	}
}
