package group

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// harness is a coordinator's state machine with the time and all of its effects.
type harness struct {
	t       *testing.T
	now     time.Time
	groups  *Groups
	callers Caller
	drawn   byte
	log     []entry
	answers map[Caller]any
	topics  testTopics
	asks    []brain.Ask // without an answer
}

// entry is a record of the log, or a marker.
type entry struct {
	record Record
	marker *brain.Marker
}

var bounds = Settings{InitialDelay: 3 * time.Second, SessionMin: time.Second, SessionMax: 30 * time.Minute, SizeMax: 5, MetadataMax: 16, BatchBytesMax: 4000,
	Retention: time.Hour, RetentionCheckInterval: time.Minute,
	Consumer: ConsumerSettings{SizeMax: 5, Assignors: Assignors()}}

func newHarness(t *testing.T) *harness {
	s := &harness{t: t, now: time.Unix(1_700_000_000, 0), answers: map[Caller]any{}, topics: testTopics{}}
	s.groups = New(bounds, s.topics, brain.Env{NewUUID: s.draw})
	s.groups.Loaded(s.now)
	return s
}

func (s *harness) draw() (id message.TopicID) {
	s.drawn++
	id[15] = s.drawn
	return id
}

func (s *harness) took(out Effects) {
	s.checkBytes()
	s.checkIndexes()
	for _, r := range out.Records {
		r.Txn = cmp.Or(r.Txn, out.Txn)
		s.log = append(s.log, entry{record: r})
	}
	s.asks = append(s.asks, out.Asks...)
	for _, r := range out.Replies {
		if s.answers[r.To] != nil {
			s.t.Fatalf("caller %d gets two replies: %+v, then %+v", r.To, s.answers[r.To], r.Message)
		}
		s.answers[r.To] = r.Message
	}
}

// ask sends a request and returns the number of its reply.
func (s *harness) ask(request any) Caller {
	s.callers++
	out, known := s.groups.Decide(s.now, s.callers, request)
	if !known {
		s.t.Fatalf("unknown request %T", request)
	}
	s.took(out)
	return s.callers
}

// answer sends a request that must be answered at once, and returns the reply.
func answer[A any](s *harness, request any) A {
	s.t.Helper()
	return answered[A](s, s.ask(request))
}

func answered[A any](s *harness, n Caller) A {
	s.t.Helper()
	a, ok := s.answers[n].(A)
	if !ok {
		s.t.Fatalf("reply to request %d: %+v", n, s.answers[n])
	}
	return a
}

// pass lets time pass, from one deadline to the next.
func (s *harness) pass(d time.Duration) {
	end := s.now.Add(d)
	for due := s.groups.Due(); !due.IsZero() && !due.After(end); due = s.groups.Due() {
		s.now = latest(s.now, due)
		s.took(s.groups.Expire(s.now))
	}
	s.now = end
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// again builds a new state machine from the log.
func (s *harness) again() {
	s.groups = New(bounds, s.topics, brain.Env{NewUUID: s.draw})
	s.asks = nil
	for i, r := range s.log {
		if r.marker != nil {
			s.groups.ReplayMarker(s.now, *r.marker)
		} else if err := s.groups.Replay(s.now, r.record); err != nil {
			s.t.Fatalf("record %d: %v", i, err)
		}
	}
	s.took(s.groups.Loaded(s.now))
}

func join(id string, protocols ...string) *message.JoinGroup {
	j := &message.JoinGroup{Group: "g", Member: id, ProtocolType: "consumer", SessionTimeout: 10 * time.Second, RebalanceTimeout: time.Minute, ClientID: "c"}
	if len(protocols) == 0 {
		protocols = []string{"range"}
	}
	for _, p := range protocols {
		j.Protocols = append(j.Protocols, message.GroupProtocol{Name: p, Metadata: []byte("of " + p)})
	}
	return j
}

// gather makes a stable group with n members and returns their ids, the leader first.
func (s *harness) gather(n int) []string {
	s.t.Helper()
	var asked []Caller
	for range n {
		asked = append(asked, s.ask(join("")))
	}
	s.pass(2 * bounds.InitialDelay)
	var ids []string
	var assigned []message.GroupAssignment
	for i, a := range asked {
		j := answered[*message.GroupJoined](s, a)
		if j.Code != message.OK {
			s.t.Fatalf("%+v", j)
		}
		ids = append(ids, j.Member)
		assigned = append(assigned, message.GroupAssignment{Member: j.Member, Assignment: fmt.Appendf(nil, "part %d", i)})
	}
	generation := answered[*message.GroupJoined](s, asked[0]).Generation
	for i, id := range ids {
		q := &message.SyncGroup{Group: "g", Member: id, Generation: generation}
		if i == 0 {
			q.Assignments = assigned
		}
		if a := answer[*message.GroupSynced](s, q); a.Code != message.OK || string(a.Assignment) != fmt.Sprintf("part %d", i) {
			s.t.Fatalf("%+v", a)
		}
	}
	return ids
}

func (s *harness) state() string {
	return answer[*message.GroupsDescribed](s, &message.DescribeGroups{Groups: []string{"g"}}).Groups[0].State
}

func (s *harness) beat(id string, generation int32) message.Code {
	return answer[*message.GroupHeartbeatResponse](s, &message.GroupHeartbeat{Group: "g", Member: id, Generation: generation}).Code
}

func commit(id string, generation int32, at int64) *message.CommitOffsets {
	return &message.CommitOffsets{Group: "g", Member: id, Generation: generation, Offsets: []message.CommittedOffset{{Topic: "t", Partition: 1, Offset: at, LeaderEpoch: 7, Metadata: "m"}}}
}

func (s *harness) committed() int64 {
	a := answer[*message.OffsetsFetched](s, &message.FetchOffsets{Group: "g", MemberEpoch: -1, Topics: []message.TopicPartitions{{Topic: "t", Partitions: []int32{1}}}})
	return a.Topics[0].Offsets[0].Offset
}
