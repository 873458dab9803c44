//go:build integration

package claims

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestDynamicConnectionLimits changes max.connections and max.connections.per.ip while the listener
// runs (KIP-402). A connection that waits is accepted when the limit is raised.
func TestDynamicConnectionLimits(t *testing.T) {
	b := newBroker(t)
	limit := func(name string, changes ...change) {
		t.Helper()
		b.checkCode(name, b.alter(ofBroker, "1", changes...), 0)
	}
	limit("one connection per address", change{set, "max.connections.per.ip", "1"})
	if _, err := b.newConnection().conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a second connection from one address ends with %v", err)
	}
	limit("one connection in total", change{remove, "max.connections.per.ip", ""}, change{set, "max.connections", "1"})
	second := b.newConnection()
	second.send(0, kmsg.NewPtrApiVersionsRequest())
	second.conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := second.conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the second connection does not wait: %v", err)
	}
	limit("no limit", change{remove, "max.connections", ""})
	second.conn.SetReadDeadline(time.Now().Add(10 * time.Second))
	answer := kmsg.NewPtrApiVersionsResponse()
	answer.SetVersion(0)
	second.receive(answer)
}
