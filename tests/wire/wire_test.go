//go:build integration

package wire

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// inNamespace runs a function on a thread in a place's namespace. Sockets that the function opens
// stay in that namespace.
func inNamespace(t *testing.T, w *Wire, place int, do func()) {
	t.Helper()
	if place == Host {
		do()
		return
	}
	failed := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		fd, err := unix.Open("/var/run/netns/"+w.Netns(place), unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err == nil {
			defer unix.Close(fd)
			err = unix.Setns(fd, unix.CLONE_NEWNET)
		}
		if err == nil {
			do()
		}
		failed <- err
	}()
	if err := <-failed; err != nil {
		t.Fatal(err)
	}
}

// listenUDP opens a UDP socket at each place.
func listenUDP(t *testing.T, w *Wire, places int) (all []*net.UDPConn) {
	t.Helper()
	for place := range places {
		inNamespace(t, w, place, func() {
			conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(w.Addr(place)), Port: 7000})
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { conn.Close() })
			all = append(all, conn)
		})
	}
	if len(all) != places {
		t.FailNow()
	}
	return all
}

// lost is how long latency waits for a datagram.
const lost = 400 * time.Millisecond

// latency returns how long a datagram takes from one socket to another, or lost if it does not
// arrive.
func latency(from, to *net.UDPConn) time.Duration {
	began := time.Now()
	from.WriteTo([]byte("ping"), to.LocalAddr())
	to.SetReadDeadline(began.Add(lost))
	if _, _, err := to.ReadFrom(make([]byte, 100)); err != nil {
		return lost
	}
	return time.Since(began)
}

// TestFaults sends datagrams with each kind of fault.
func TestFaults(t *testing.T) {
	w := New(t, 2)
	at := listenUDP(t, w, 3)
	check := func(what string, from, to int, want bool) {
		t.Helper()
		if got := latency(at[from], at[to]) < lost; got != want {
			t.Errorf("%s: place %d receives datagrams of place %d: %v", what, to, from, got)
		}
	}
	check("no fault", Host, 1, true)
	check("no fault", 2, Host, true)
	check("no fault", 1, 2, true)
	w.Between(1, 2, Faults{Cut: true})
	check("cut", 1, 2, false)
	check("cut", 2, 1, false)
	check("cut", 1, Host, true)
	w.ClearFaults()
	w.Set(1, 2, Faults{Cut: true})
	check("cut one way", 1, 2, false)
	check("cut one way", 2, 1, true)
	w.Between(1, 2, Faults{Loss: 1})
	check("all lost", 2, 1, false)
	w.Between(1, 2, Faults{Delay: 100 * time.Millisecond, Jitter: 10 * time.Millisecond})
	if took := latency(at[1], at[2]); took < 100*time.Millisecond || took >= lost {
		t.Errorf("with a delay of 100 ms a datagram takes %v", took)
	}
	w.ClearFaults()
	check("healed", 1, 2, true)
}

// TestStream sends a TCP stream through delay and loss. The kernels retransmit what is lost.
func TestStream(t *testing.T) {
	w := New(t, 1)
	var l net.Listener
	inNamespace(t, w, 1, func() {
		var err error
		l, err = net.Listen("tcp4", w.Addr(1)+":7000")
		if err != nil {
			t.Error(err)
		}
	})
	if l == nil {
		t.FailNow()
	}
	defer l.Close()
	w.Between(Host, 1, Faults{Delay: time.Millisecond, Loss: 0.02})
	sent, got := make([]byte, 200<<10), make(chan []byte, 1)
	rand.Read(sent)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			close(got)
			return
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(30 * time.Second))
		all, _ := io.ReadAll(conn)
		got <- all
	}()
	conn, err := net.DialTimeout("tcp4", l.Addr().String(), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	conn.Write(sent)
	conn.Close()
	if !bytes.Equal(<-got, sent) {
		t.Error("the received bytes differ from those sent")
	}
}
