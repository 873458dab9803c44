package usage

import "testing"

func TestStreamTotalsFollowEachStream(t *testing.T) {
	var s Streams
	a, b := StreamID{Index: 0}, StreamID{Index: 1}
	s.Set(a, StreamTotals{Streams: 1, Consumers: 3, Store: 100})
	s.Set(b, StreamTotals{Streams: 1, Memory: 7})
	s.Set(a, StreamTotals{Streams: 1, Consumers: 1, Store: 40})
	if got, want := s.Totals(), (StreamTotals{Streams: 2, Consumers: 1, Memory: 7, Store: 40}); got != want {
		t.Errorf("totals are %+v, want %+v", got, want)
	}
	for _, id := range []StreamID{a, b, a} {
		s.Set(id, StreamTotals{})
	}
	if s.Totals() != (StreamTotals{}) || len(s.each) > 0 {
		t.Errorf("%+v and %d streams are left", s.Totals(), len(s.each))
	}
}
