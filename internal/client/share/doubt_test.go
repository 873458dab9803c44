package share

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// holding returns a member with so many locks from broker 1.
func holding(t *testing.T, now time.Time, count int64) (m *member, locks []*lock) {
	m = &member{Config: Config{Warn: func(string, ...any) {}}, stopping: t.Context(), held: map[recordID]*lock{}}
	for i := range count {
		locks = append(locks, &lock{recordID: recordID{offset: i}, last: i, record: &kgo.Record{}, ack: kgo.AckRenew})
	}
	s := m.sessionAt(1)
	s.request = &request{grant: grant{records: 1}, sent: now}
	m.applyResponse(s, response{lockDuration: 30 * time.Second, acquired: locks}, now)
	return m, locks
}

// exchange answers the next request to a broker, and returns it.
func exchange(m *member, broker int32, now time.Time, answer response) *request {
	s := m.sessionAt(broker)
	m.expire(s, now)
	m.followLeaders(now)
	r := m.nextRequest(s, now)
	s.request = r
	m.applyResponse(s, answer, now)
	return r
}

func acked(err error) response { return response{acks: map[partitionID]error{{}: err}} }

func TestLockFollowsItsLeader(t *testing.T) {
	for _, failure := range []response{{err: io.EOF}, acked(kerr.NotLeaderForPartition)} {
		for _, verdict := range []error{nil, kerr.InvalidRecordState} {
			now := time.Now()
			m, locks := holding(t, now, 1)
			now = now.Add(renewIntervalMax)
			exchange(m, 1, now, failure)
			m.leaders = map[partitionID]int32{{}: 2}
			if r := exchange(m, 2, now, response{}); !r.opens || len(r.acks) > 0 || locks[0].lost {
				t.Fatalf("after %v the request is %+v", failure, r)
			}
			if r := exchange(m, 2, now, acked(verdict)); !r.renews || locks[0].lost != (verdict != nil) {
				t.Errorf("after %v and %v the lock is %+v", failure, verdict, locks[0])
			}
		}
	}
}

// TestRepeatedResultGoesAlone loses a response. The broker refuses a result that it has already.
func TestRepeatedResultGoesAlone(t *testing.T) {
	now := time.Now()
	m, locks := holding(t, now, 2)
	locks[0].finish(Result{Ack: kgo.AckAccept})
	exchange(m, 1, now, response{err: io.EOF})
	locks[1].finish(Result{Ack: kgo.AckAccept})
	now = now.Add(time.Second)
	exchange(m, 1, now, response{err: io.EOF})
	if m.nextRequest(m.sessionAt(1), now).opens {
		t.Error("a broker that is down is asked without a pause")
	}
	now = now.Add(time.Second)
	exchange(m, 1, now, response{})
	first, second := exchange(m, 1, now, acked(nil)), exchange(m, 1, now, acked(nil))
	if len(first.acks) != 1 || len(second.acks) != 1 || len(m.held) > 0 {
		t.Errorf("the requests are %+v and %+v, and %d locks are left", first, second, len(m.held))
	}
}

func TestRefusalSparesOtherLocks(t *testing.T) {
	now := time.Now()
	m, locks := holding(t, now, 2)
	for _, err := range []error{kerr.InvalidRecordState, kerr.InvalidRecordState, nil} {
		now = now.Add(firstRenewal)
		exchange(m, 1, now, acked(err))
	}
	if !locks[0].lost || locks[1].lost || locks[1].inDoubt() {
		t.Errorf("the locks are %+v and %+v", locks[0], locks[1])
	}
}

func TestExpiredLockIsReturned(t *testing.T) {
	now := time.Now()
	m, locks := holding(t, now, 1)
	m.expire(m.sessionAt(1), now.Add(time.Minute))
	r := exchange(m, 1, now.Add(2*time.Minute), acked(nil))
	if !locks[0].lost || len(r.acks) != 1 || !r.acks[0].returned {
		t.Errorf("the lock is %+v, and the request %+v", locks[0], r)
	}
}

func TestEachErrorHasItsBatch(t *testing.T) {
	_, locks := holding(t, time.Now(), 5)
	for i, problem := range []string{"a", "a", strings.Repeat("€", 1000), ""} {
		locks[i].finish(Result{Ack: kgo.AckRelease, Problem: problem})
	}
	locks[4].finish(Return)
	var got []string
	for _, b := range ackTopics(locks)[0].Partitions[0].AcknowledgementBatches {
		text, _ := protocol.Field(&b.UnknownTags, protocol.JobErrorTag)
		if _, returned := protocol.Field(&b.UnknownTags, protocol.JobReturnedTag); returned {
			text = []byte("returned")
		}
		got = append(got, string(text))
	}
	if want := []string{"a", strings.Repeat("€", 341), "", "returned"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
