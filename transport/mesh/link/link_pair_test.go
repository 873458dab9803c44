package link

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

var smallLimits = Limits{FrameBytes: [Lanes]int{16, 16}, MessageBytes: 64, Window: [Lanes]int{40, 24}, Queue: [Lanes]int{120, 120}, HeartbeatInterval: time.Second, SilenceTimeout: 3 * time.Second,
	GetBuffer: getBuffer, PutBuffer: putBuffer}

// end is one end of a link in a test, with what it has received in this session.
type end struct {
	name        string
	link        *Link
	got         [Lanes][]uint64
	blocked     [Lanes]bool // it reads nothing
	wires       [Lanes][][]byte
	incarnation byte
}

// linkPair is the two ends of a link, with the wires to each of them.
type linkPair struct {
	t    testing.TB
	now  time.Time
	ends [2]*end
}

func newLinkPair(t testing.TB) *linkPair {
	s := &linkPair{t: t, now: time.Unix(1000, 0), ends: [2]*end{{name: "a"}, {name: "b"}}}
	s.restart(0)
	s.restart(1)
	return s
}

func (s *linkPair) restart(i int) {
	e := s.ends[i]
	e.incarnation++
	e.link = New(Self{"c", message.NodeID(i), message.TopicID{0: byte(i + 1), 1: e.incarnation},
		message.NewestLevel, []byte(e.name)}, smallLimits)
	e.got = [Lanes][]uint64{}
	e.wires = [Lanes][][]byte{}
}

// numbered is a message of n bytes, at least 8, that holds a number. Its Body begins anywhere.
func numbered(number uint64, n int) Message {
	b := make([]byte, SizePrefix+n)
	binary.BigEndian.PutUint64(b[SizePrefix:], number)
	for i := SizePrefix + 8; i < len(b); i++ {
		b[i] = byte(number) + byte(i)
	}
	cut := SizePrefix + int(number)%(n+1)
	return Message{Head: b[:cut], Body: b[cut:], PooledBuffer: b}
}

// getBuffer and putBuffer make sure that nobody reads a returned buffer.
func getBuffer(size int) []byte { return make([]byte, 0, size) }

func putBuffer(b []byte) {
	for i := range b[:cap(b)] {
		b[:cap(b)][i] = 0xdb
	}
}

// send moves every frame that is ready at an end onto the wire.
func (s *linkPair) send(i int) (frames int) {
	var p FrameBuffers
	for on := range Lanes {
		for s.ends[i].link.NextFrame(message.Lane(on), s.now, &p) {
			s.ends[1-i].wires[on] = append(s.ends[1-i].wires[on], p.Append(nil))
			p.Release()
			frames++
		}
	}
	return frames
}

// read has an end receive the next frame of a lane's wire.
func (s *linkPair) read(i, on int) bool {
	e := s.ends[i]
	if e.blocked[on] || len(e.wires[on]) == 0 {
		return false
	}
	b := e.wires[on][0]
	e.wires[on] = e.wires[on][1:]
	f, err := DecodeFrame(b)
	if err != nil {
		s.t.Fatalf("%v: %x", err, b)
	}
	for _, l := range e.link.Receive(&f, s.now) {
		number := binary.BigEndian.Uint64(l.Body)
		if want := numbered(number, len(l.Body)); !slices.Equal(want.PooledBuffer[SizePrefix:], l.Body) {
			s.t.Fatalf("message %d was changed: %x", number, l.Body)
		}
		e.got[on] = append(e.got[on], number)
	}
	e.link.Consumed(&f)
	return true
}

// run sends and receives until both ends are idle.
func (s *linkPair) run() {
	rounds := 0
	for moved := true; moved; rounds++ {
		moved = false
		if rounds > 1000 {
			s.t.Fatalf("the ends do not become idle:\n%s", s.show())
		}
		for i := range s.ends {
			moved = s.send(i) > 0 || moved
			for on := range Lanes {
				for s.read(i, on) {
					moved = true
				}
			}
		}
	}
}

// tick lets time pass, a quarter of a heartbeat interval at a time.
func (s *linkPair) tick(d time.Duration) {
	for end := s.now.Add(d); s.now.Before(end); {
		s.now = s.now.Add(smallLimits.HeartbeatInterval / 4)
		for _, e := range s.ends {
			e.link.Tick(s.now)
		}
		s.run()
	}
}

func (s *linkPair) show() string {
	text := ""
	for _, e := range s.ends {
		text += fmt.Sprintf("%s: %v session %d", e.name, e.link.State(), e.link.self.Session)
		for on, name := range []string{"control", "bulk"} {
			if len(e.got[on]) > 0 {
				text += fmt.Sprintf(" %s %v", name, e.got[on])
			}
		}
		if e.link.BreakReason() != "" {
			text += ": " + e.link.BreakReason()
		}
		text += "\n"
	}
	return text
}
