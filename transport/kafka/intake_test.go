package kafka

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Requests of all sizes grow in steps and are sometimes abandoned. All end, and together they never
// hold more than the limit and one request.
func TestTheIntakeIsBoundedAndNeverStuck(t *testing.T) {
	const limit, largest = 1000, 2500
	var isTight atomic.Bool
	intake := newIntake(limit, isTight.Load)
	var held atomic.Int64
	var all sync.WaitGroup
	for seed := range uint64(40) {
		all.Go(func() {
			r, c := rand.New(rand.NewPCG(seed, 1)), &claim{host: "a"}
			for range 300 {
				size, room := 1+r.IntN(1+r.IntN(largest)), 0
				for room < size && r.IntN(20) > 0 {
					next := min(size, 50+2*room)
					if (room > 0 || !intake.takeSpare(c, next)) && !intake.takeOrQueue(c, int64(next)) {
						<-c.granted
					}
					if now := held.Add(int64(next - room)); now > limit+largest {
						t.Errorf("%d bytes are held", now)
					}
					room = next
				}
				isTight.Store(r.IntN(10) == 0)
				kept := size * (room / size)
				held.Add(int64(kept - room))
				intake.end(c, kept)
				held.Add(int64(-kept))
				intake.release(c.host, kept)
			}
		})
	}
	all.Wait()
	if u := intake.use(); u.Bytes != 0 || len(u.Holders) > 0 || intake.arriving != 0 {
		t.Errorf("at the end: %+v", u)
	}
}

func TestAProcessAboveItsLimitAdmitsLess(t *testing.T) {
	for isTight, want := range map[bool]int{false: 81, true: 11} {
		intake, admitted := newIntake(800, func() bool { return isTight }), 0
		for c := (&claim{}); intake.takeOrQueue(c, 10); admitted++ {
			intake.end(c, 10)
		}
		if admitted != want {
			t.Errorf("above the limit: %v, and %d requests are admitted, want %d", isTight, admitted, want)
		}
	}
}

func largeProduce(records int) []byte {
	return framed(request(produceOf(-1, "t", batch(records)), 9, 1))
}

func awaitIntake(t *testing.T, l *Listener, what string, is func(i *intake) bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		l.opts.Memory.requests.mu.Lock()
		done := is(l.opts.Memory.requests)
		l.opts.Memory.requests.mu.Unlock()
		if done {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("never: %s: %+v", what, l.opts.Memory.requests.use())
		}
	}
}

// The memory of all connections together is bounded, and small requests pass.
func TestRequestsWaitInTheirSocketsAndSmallOnesPass(t *testing.T) {
	frame := largeProduce(3000)
	size := int64(len(frame) - 4)
	l, _ := open(t, Limits{QueuedBytes: 3 * size}, func(h *harness) { h.reply = nil })
	for range 10 {
		go dial(t, l).Write(frame)
	}
	awaitIntake(t, l, "six requests wait", func(i *intake) bool { return len(i.queue) == 6 && i.used == 4*size })
	conn := dial(t, l)
	conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	receive(t, conn, kmsg.NewPtrApiVersionsResponse(), 0, 1)
	if u := l.opts.Memory.requests.use(); u.Bytes != 4*size || u.Waits < 6 || u.Holders[0].Name != "127.0.0.1" {
		t.Errorf("it reports %+v", u)
	}
}

func TestSmallRequestsCountOnceAConnectionHasMany(t *testing.T) {
	frame := largeProduce(100)
	l, _ := open(t, Limits{QueuedBytes: int64(2 * len(frame))}, func(h *harness) { h.reply = nil })
	go dial(t, l).Write(bytes.Repeat(frame, 60))
	awaitIntake(t, l, "a request waits", func(i *intake) bool { return len(i.queue) == 1 })
}

// Clients that stop within a large request give up the memory that they have not filled. The one
// with the overdraft is disconnected.
func TestStalledRequestsHoldUpNobody(t *testing.T) {
	for _, sent := range []int{3, 40 << 10} {
		l, _ := open(t, Limits{QueuedBytes: 8 << 20}, nil)
		for range 20 {
			conn := dial(t, l)
			io.WriteString(conn, "\x06\x00\x00\x00")
			conn.Write(make([]byte, sent))
		}
		awaitIntake(t, l, "memory is taken", func(i *intake) bool { return i.used >= 4<<20 })
		var honest []net.Conn
		for range 10 {
			honest = append(honest, dial(t, l))
			go honest[len(honest)-1].Write(largeProduce(20000))
		}
		for _, conn := range honest {
			r := receive(t, conn, kmsg.NewPtrProduceResponse(), 9, 1)
			if code := r.Topics[0].Partitions[0].ErrorCode; code != 0 {
				t.Errorf("error %d", code)
			}
		}
	}
}

// Each of these requests needs more than there is for all.
func TestRequestsAboveTheLimitTakeTurns(t *testing.T) {
	l, _ := open(t, Limits{QueuedBytes: 20 << 10}, nil)
	var conns []net.Conn
	for i := range 8 {
		conns = append(conns, dial(t, l))
		go conns[i].Write(largeProduce(20000))
	}
	for _, conn := range conns {
		receive(t, conn, kmsg.NewPtrProduceResponse(), 9, 1)
	}
}

func TestAStalledRequestLosesTheOverdraft(t *testing.T) {
	l, _ := open(t, Limits{QueuedBytes: 20 << 10}, nil)
	stalled, honest, frame := dial(t, l), dial(t, l), largeProduce(20000)
	stalled.Write(frame[:2*headBytes])
	awaitIntake(t, l, "the overdraft is taken", func(i *intake) bool { return i.overdraft != nil })
	go honest.Write(frame)
	receive(t, honest, kmsg.NewPtrProduceResponse(), 9, 1)
	hungUp(t, stalled)
}
