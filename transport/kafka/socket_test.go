package kafka

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// open starts a listener on a socketStage whose partitions append at once.
func open(t *testing.T, limits Limits, move func(h *harness)) (*Listener, *socketStage) {
	t.Helper()
	return openWith(t, setting.Values{}, limits, move)
}

// openWith is open for a node that was started with these settings.
func openWith(t testing.TB, static setting.Values, limits Limits, move func(h *harness), change ...func(*Options)) (*Listener, *socketStage) {
	t.Helper()
	s := newSocketStage(t, func(h *harness) {
		h.views[message.BrokerAt(me)] = cluster(map[string]int{"t": 1})
		h.reply = func(_ message.Address, what any) any {
			if a, ok := what.(*message.Append); ok {
				if _, err := record.Check(a.Batch); err != nil {
					t.Errorf("a batch was changed on its way: %v", err)
				}
				return &message.Appended{BaseOffset: int64(len(a.Batch))}
			}
			return nil
		}
		if move != nil {
			move(h)
		}
	})
	opts := Options{Node: me, Static: static}
	for _, f := range change {
		f(&opts)
	}
	l, err := Listen("127.0.0.1:0", s, opts, limits)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		l.Close()
		if used := l.opts.Memory.requests.use().Bytes; used != 0 {
			t.Errorf("%d bytes of requests are still held", used)
		}
	})
	return l, s
}

func dial(t testing.TB, l *Listener) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	return conn
}

func framed(b []byte) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...) }

// receive reads a response from a socket and decodes it.
func receive[R kmsg.Response](t testing.TB, conn net.Conn, r R, version int16, correlation int32) R {
	t.Helper()
	head := make([]byte, 4)
	if _, err := io.ReadFull(conn, head); err != nil {
		t.Fatalf("no answer: %v", err)
	}
	body := make([]byte, binary.BigEndian.Uint32(head))
	if _, err := io.ReadFull(conn, body); err != nil {
		t.Fatalf("half an answer: %v", err)
	}
	return read(&harness{t: t, wire: &wire{answers: [][]byte{body}}}, r, version, correlation)
}

// hungUp waits until the other side closes.
func hungUp(t testing.TB, conn net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection is open")
	}
}

// TestRequestsOverTCP checks that requests of all sizes, many at once and in small pieces, get
// their responses in order.
func TestRequestsOverTCP(t *testing.T) {
	l, _ := open(t, Limits{}, func(h *harness) {
		h.views[message.BrokerAt(me)] = cluster(map[string]int{"t": 1}, config("t", "max.message.bytes", "20000000"))
	})
	conn := dial(t, l)
	var all []byte
	sizes := []int{1, 10, 1000, 1500, 20_000, 100_000, 700_000}
	for i, n := range sizes {
		all = append(all, framed(request(produceOf(-1, "t", batch(n)), 9, int32(i)))...)
	}
	for len(all) > 0 {
		n := min(len(all), 7+len(all)/3)
		if _, err := conn.Write(all[:n]); err != nil {
			t.Fatal(err)
		}
		all = all[n:]
		time.Sleep(time.Millisecond)
	}
	for i, n := range sizes {
		r := receive(t, conn, kmsg.NewPtrProduceResponse(), 9, int32(i))
		if got := r.Topics[0].Partitions[0]; got.ErrorCode != 0 || got.BaseOffset != int64(len(batch(n))) {
			t.Errorf("batch of %d: %+v", n, got)
		}
	}
}

// TestFilesAreSentOverTCP checks that slices of log files are sent from the file to the socket,
// copied or by the kernel, with large and small ones mixed.
func TestFilesAreSentOverTCP(t *testing.T) {
	content, file := newLogFile(t)
	for name, f := range map[string]io.ReaderAt{"sendfile": sendable{file}, "copy": file} {
		t.Run(name, func(t *testing.T) {
			l, _ := open(t, Limits{}, func(h *harness) { h.views[address("t", 0)] = &onDisk{content, f} })
			conn := dial(t, l)
			fetchFromAll(t, conn, content)
		})
	}
}

// newLogFile returns a log with small and large batches, and a file with its bytes.
func newLogFile(t *testing.T) (*log, *os.File) {
	content := newLog(1, 5, 20_000, 3, 200_000)
	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, content.bytes, 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return content, file
}

// fetchFromAll checks what a fetch returns from several offsets of the log of newLogFile on.
func fetchFromAll(t *testing.T, conn net.Conn, content *log) {
	t.Helper()
	for i, offset := range []int64{0, 1, 6, 20_006, 20_009, 0} {
		if _, err := conn.Write(framed(request(fetchAllFrom(offset), 12, int32(i)))); err != nil {
			t.Fatal(err)
		}
		p := receive(t, conn, kmsg.NewPtrFetchResponse(), 12, int32(i)).Topics[0].Partitions[0]
		if want := content.bytes[content.at[indexOf(content.starts, offset)]:]; !bytes.Equal(p.RecordBatches, want) {
			t.Errorf("offset %d: %d bytes, want %d", offset, len(p.RecordBatches), len(want))
		}
	}
}

// sendable is a vfs.Sender.
type sendable struct{ *os.File }

func (s sendable) Fd(use func(fd uintptr) error) error { return use(s.File.Fd()) }

// onDisk is a log whose bytes are in a file.
type onDisk struct {
	*log
	file io.ReaderAt
}

func (d *onDisk) Read(offset, limit int64, maxBytes int, oneAtLeast bool) (logview.Slice, error) {
	s, err := d.log.Read(offset, limit, maxBytes, oneAtLeast)
	if s.Bytes > 0 {
		s.File = d.file
	}
	return s, err
}

func indexOf(starts []int64, offset int64) int {
	for i, s := range starts {
		if s == offset {
			return i
		}
	}
	return -1
}

// TestFramesAreBounded checks that a frame above socket.request.max.bytes or with a negative length
// closes the connection (S9).
func TestFramesAreBounded(t *testing.T) {
	for _, head := range []string{"\x00\x00\x10\x01", "\xff\xff\xff\xff", "\x7f\xff\xff\xff"} {
		l, _ := open(t, Limits{RequestBytes: 4096}, nil)
		conn := dial(t, l)
		io.WriteString(conn, head)
		hungUp(t, conn)
	}
}

// TestFramesGetMemoryAsTheyArrive checks that a frame that does not arrive in time closes the
// connection. A frame gets memory as its bytes arrive, not for the announced length.
func TestFramesGetMemoryAsTheyArrive(t *testing.T) {
	l, _ := open(t, Limits{Stall: 50 * time.Millisecond}, nil)
	conn := dial(t, l)
	io.WriteString(conn, "\x00\x10\x00\x00abc")
	hungUp(t, conn)
}

// TestAnnouncedRequestsDoNotStarveOthers checks that clients that announce much and send little do
// not keep others out.
func TestAnnouncedRequestsDoNotStarveOthers(t *testing.T) {
	l, _ := open(t, Limits{QueuedBytes: 4 << 20}, nil)
	for range 50 {
		io.WriteString(dial(t, l), "\x06\x00\x00\x00abc")
	}
	time.Sleep(50 * time.Millisecond)
	conn := dial(t, l)
	conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	receive(t, conn, kmsg.NewPtrApiVersionsResponse(), 0, 1)
}

// TestClientsWithoutLoginDoNotStarveOthers is the same for small requests of clients that never log
// in.
func TestClientsWithoutLoginDoNotStarveOthers(t *testing.T) {
	l, _ := openWith(t, setting.Values{}, Limits{QueuedBytes: 64 << 10}, nil, func(o *Options) {
		o.SASL = &auth.Settings{Mechanisms: []auth.Mechanism{auth.Plain(map[string]string{"alice": "secret"})}}
	})
	for range 50 {
		io.WriteString(dial(t, l), "\x00\x00\x40\x00abc")
	}
	time.Sleep(50 * time.Millisecond)
	conn := dial(t, l)
	conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	receive(t, conn, kmsg.NewPtrApiVersionsResponse(), 0, 1)
}

// TestIdleConnectionsAreClosed checks that idle connections are closed after
// connections.max.idle.ms (S10), but not while a response is outstanding.
func TestIdleConnectionsAreClosed(t *testing.T) {
	l, _ := open(t, Limits{Idle: 60 * time.Millisecond}, func(h *harness) { h.views[address("t", 0)] = newLog() })
	idle, waiting := dial(t, l), dial(t, l)
	waiting.Write(framed(request(fetchOf(500, 1, "t", 0), 12, 1)))
	hungUp(t, idle)
	time.Sleep(100 * time.Millisecond)
	waiting.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
	if _, err := waiting.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a connection with a parked fetch was closed: %v", err)
	}
}

// TestConnectionsAreCounted checks that a client beyond max.connections.per.ip is disconnected. A
// client beyond max.connections waits.
func TestConnectionsAreCounted(t *testing.T) {
	l, _ := openWith(t, setting.NewValues(map[string]string{"max.connections.per.ip": "2"}), Limits{}, nil)
	first, _, third := dial(t, l), dial(t, l), dial(t, l)
	hungUp(t, third)
	first.Close()
	for deadline := time.Now().Add(5 * time.Second); ; {
		conn := dial(t, l)
		conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
		if n, _ := conn.Read(make([]byte, 1)); n == 1 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("a place that was left is not given to the next")
		}
	}

	l, _ = openWith(t, setting.NewValues(map[string]string{"max.connections": "1"}), Limits{}, nil)
	first, second := dial(t, l), dial(t, l)
	first.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	receive(t, first, kmsg.NewPtrApiVersionsResponse(), 0, 1)
	second.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	second.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := second.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the second connection was let in: %v", err)
	}
	first.Close()
	second.SetReadDeadline(time.Now().Add(5 * time.Second))
	receive(t, second, kmsg.NewPtrApiVersionsResponse(), 0, 1)
}

// TestASlowClientIsBounded checks that the broker stops reading from a client that does not read
// its responses, or whose appends get no response.
func TestASlowClientIsBounded(t *testing.T) {
	l, s := open(t, Limits{ConnectionRequests: 5}, func(h *harness) { h.reply = nil })
	conn := dial(t, l)
	for i := range int32(100) {
		conn.Write(framed(request(produceOf(-1, "t", batch(1)), 9, i)))
	}
	time.Sleep(100 * time.Millisecond)
	s.mu.Lock()
	r := s.all[0]
	s.mu.Unlock()
	r.busy.Lock()
	defer r.busy.Unlock()
	if n := len(r.asks); n != 5 {
		t.Errorf("%d appends are under way, the bound is 5", n)
	}
}

// TestAStuckClientIsDisconnected checks that a client that does not read its responses is
// disconnected, and that the responses are dropped.
func TestAStuckClientIsDisconnected(t *testing.T) {
	big := newLog(400_000)
	l, _ := open(t, Limits{Stall: 100 * time.Millisecond}, func(h *harness) { h.views[address("t", 0)] = big })
	conn := dial(t, l)
	q := fetchOf(0, 1, "t", 0)
	q.MaxBytes = 1 << 30
	q.Topics[0].Partitions[0].PartitionMaxBytes = 1 << 30
	for i := range int32(40) {
		conn.Write(framed(request(q, 12, i)))
	}
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		l.mu.Lock()
		n := len(l.sockets)
		l.mu.Unlock()
		if n == 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the connection is open")
		}
	}
}

// TestAPortInUse checks that the error for a port in use has the address and the remedy.
func TestAPortInUse(t *testing.T) {
	l, s := open(t, Limits{}, nil)
	_, err := Listen(l.Addr().String(), s, Options{}, Limits{})
	if err == nil || !strings.Contains(err.Error(), l.Addr().String()) || !strings.Contains(err.Error(), "listeners") {
		t.Errorf("the error is %v", err)
	}
}
