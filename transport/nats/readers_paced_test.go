package nats

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestWhichReadersAreDisconnected(t *testing.T) {
	for name, c := range map[string]struct {
		// The budget is 100 bytes. Nobody reads for the time that passes.
		paced, others []int
		passes        time.Duration
		gone          []int
		isCrowded     bool
	}{
		"workers with room":        {[]int{40, 30}, nil, time.Minute, nil, false},
		"workers that are paused":  {[]int{50, 40}, nil, pacedPatience, nil, true},
		"workers that do not read": {[]int{50, 40}, nil, pacedPatience + 1, []int{50}, false},
		"a subscriber beside them": {[]int{40, 30}, []int{35, 1}, time.Second, []int{35}, false},
		"subscribers alone":        {nil, []int{60, 30, 20}, time.Second, []int{60}, false},
	} {
		var gone []int
		port := &readerPort{disconnect: func(c *server.ConnInfo) { gone = append(gone, c.Pending) }}
		r := &readers{log: slog.New(slog.DiscardHandler)}
		r.budgetBytes.Store(100)
		var clients []reader
		for i, bytes := range slices.Concat(c.paced, c.others) {
			info := &server.ConnInfo{Cid: uint64(i), Pending: bytes}
			clients = append(clients, reader{ConnInfo: info, port: port, isPaced: i < len(c.paced)})
		}
		began := time.Unix(1000, 0)
		r.exceededAt = began
		for _, now := range []time.Time{began, began.Add(c.passes)} {
			r.sortByHarm(clients, now)
			clients = r.limitOthers(r.limitPaced(clients, now), now)
		}
		if !slices.Equal(gone, c.gone) || r.crowded.Load() != c.isCrowded {
			t.Errorf("%s: %v are disconnected, and deliveries pause: %v", name, gone, r.crowded.Load())
		}
	}
}

func TestOnlyTheClientsOfConsumersArePaced(t *testing.T) {
	l, _ := openWith(t, Options{})
	pausedReader(t, l, "_INBOX.worker.*")
	pausedReader(t, l, "_INBOX.>")
	m := []message.NATSMessage{{Subject: "_INBOX.worker.1", Reply: "$JS.ACK.s.c.1.1.1.1.0@a",
		Data: make([]byte, 256<<10)}}
	wait.Until(t, 30*time.Second, "a backlog at one paced client and one other", func() bool {
		if l.Room(m[0].Subject) > 0 {
			l.bridge.publish(m, nil, false)
		}
		clients, _ := l.bridge.readers.pending()
		paced, others := pendingOf(clients)
		return paced > 0 && others > 0
	})
}

func TestTheListenerFollowsItsMemoryLimit(t *testing.T) {
	l, _ := openWith(t, Options{MemoryBytes: 1 << 30})
	l.LimitMemory(256 << 20)
	uses := l.MemoryUses()
	if uses[0].BytesMax != 32<<20 || uses[1].BytesMax != 64<<20 || l.QueueReserve() != 64<<20 {
		t.Errorf("the shares are %+v, and the reserve has %d bytes", uses, l.QueueReserve())
	}
}
