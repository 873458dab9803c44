package kafka

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// greet sends ApiVersions and reports whether a response arrives in time.
func greet(t *testing.T, conn net.Conn, patience time.Duration) bool {
	t.Helper()
	conn.SetDeadline(time.Now().Add(patience))
	if _, err := conn.Write(framed(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)[4:])); err != nil {
		t.Fatal(err)
	}
	_, err := conn.Read(make([]byte, 4))
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
	return err == nil
}

// TestClientsWaitForDescriptors checks that the clients of all listeners share their descriptors. A
// client that finds none left is served when another one disconnects.
func TestClientsWaitForDescriptors(t *testing.T) {
	limits := Limits{Connections: NewConnectionQuotas(2)}
	one, _ := open(t, limits, nil)
	other, _ := open(t, limits, nil)
	first, second := dial(t, other), dial(t, one)
	if !greet(t, first, 10*time.Second) || !greet(t, second, 10*time.Second) {
		t.Fatal("there are two descriptors")
	}
	third := dial(t, one)
	if greet(t, third, 50*time.Millisecond) {
		t.Fatal("a third client has got a descriptor")
	}
	second.Close()
	third.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := third.Read(make([]byte, 4)); err != nil {
		t.Errorf("the third client is not served when the second has gone: %v", err)
	}
}

// TestConnectionLimitsOfOneAddressAndOneListener checks that an address with an override has its
// own limit, and that a listener may have one of its own.
func TestConnectionLimitsOfOneAddressAndOneListener(t *testing.T) {
	l, _ := openWith(t, setting.NewValues(map[string]string{"max.connections.per.ip.overrides": "127.0.0.1:1"}), Limits{}, nil)
	first := dial(t, l)
	if !greet(t, first, 10*time.Second) {
		t.Fatal("the first connection is not served")
	}
	hungUp(t, dial(t, l))

	l, _ = openWith(t, setting.NewValues(map[string]string{"listener.name.plaintext.max.connections": "1"}), Limits{}, nil)
	if first, second := dial(t, l), dial(t, l); !greet(t, first, 10*time.Second) || greet(t, second, 50*time.Millisecond) {
		t.Error("the listener's limit of one connection does not hold")
	}
}

func TestRateLimiter(t *testing.T) {
	var p rateLimiter
	now := time.Unix(1000, 0)
	for i := range 10 {
		if wait := p.wait(10, now); wait != 0 {
			t.Fatalf("number %d of a second waits %v", i+1, wait)
		}
	}
	for _, at := range []time.Duration{0, 99 * time.Millisecond} {
		if wait := p.wait(10, now.Add(at)); wait != 100*time.Millisecond-at {
			t.Errorf("after %v: the wait is %v", at, wait)
		}
	}
	if wait := p.wait(10, now.Add(100*time.Millisecond)); wait != 0 {
		t.Errorf("at its turn the next one waits %v", wait)
	}
}

// TestConnectionRateOfOneAddress checks that an address with a quota for new connections is
// refused, and that another address is not.
func TestConnectionRateOfOneAddress(t *testing.T) {
	for ip, refused := range map[string]bool{"127.0.0.1": true, "192.0.2.1": false} {
		l, s := open(t, Limits{}, nil)
		s.image.Store(cluster(nil, quotaOf("ip="+ip, "connection_creation_rate", 0.001)))
		if !greet(t, dial(t, l), 10*time.Second) {
			t.Errorf("%s has a quota: the first connection is not served", ip)
		}
		second := dial(t, l)
		if refused {
			hungUp(t, second)
		} else if !greet(t, second, 10*time.Second) {
			t.Errorf("%s has a quota: another address is refused", ip)
		}
	}
}

// Clients of other protocols use the same descriptors, and leave some for Kafka's.
func TestOtherProtocolsLeaveDescriptors(t *testing.T) {
	q, taken := NewConnectionQuotas(16), 0
	for q.Take() {
		taken++
	}
	for !q.full() {
		q.add("192.0.2.1", 16)
	}
	if taken != 14 || q.count() != 2 {
		t.Errorf("%d other clients and %d of Kafka", taken, q.count())
	}
	q.Release()
	if q.full() || q.Take() {
		t.Error("the free descriptor is not one for Kafka's clients")
	}
}
