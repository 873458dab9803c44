package share

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestGrant(t *testing.T) {
	const long = time.Second
	for name, c := range map[string]struct {
		demand
		want grant
	}{
		"one broker gets all free slots":     {demand{slots: 8, unused: 5, brokers: 1}, grant{records: 5, wait: long}},
		"reserved slots are not free":        {demand{slots: 8, unused: 2, reserved: 2, brokers: 3}, grant{}},
		"a late broker has overfilled them":  {demand{slots: 8, unused: -1, brokers: 3}, grant{}},
		"backlogs share the slots":           {demand{slots: 8, unused: 8, brokers: 3, backlogs: 3, hasBacklog: true}, grant{records: 3}},
		"the only backlog gets the rest":     {demand{slots: 8, unused: 8, reserved: 1, brokers: 3, backlogs: 1, hasBacklog: true}, grant{records: 7}},
		"no fetch waits beside a backlog":    {demand{slots: 8, unused: 8, brokers: 3, backlogs: 1}, grant{records: 1, pause: probePause}},
		"idle brokers wait with a slot each": {demand{slots: 8, unused: 3, reserved: 2, brokers: 3}, grant{records: 1, wait: long}},
		"too few slots go round":             {demand{slots: 1, unused: 1, brokers: 3}, grant{records: 1, wait: turnWait}},
	} {
		if got := c.grant(long); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// TestAcquiredOffsets checks the acknowledgements for a response whose records are all accepted.
func TestAcquiredOffsets(t *testing.T) {
	ranges := []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: 3, LastOffset: 7}, {FirstOffset: 10, LastOffset: 12}}
	records := []*kgo.Record{{Offset: 2}, {Offset: 3}, {Offset: 4}, {Offset: 7}, {Offset: 8}, {Offset: 10}}
	for name, c := range map[string]struct {
		next int64
		err  error
		want string
	}{
		"gaps":            {13, nil, "3-4:[1] 5-6:[0] 7-7:[1] 10-10:[1] 11-12:[0]"},
		"a missing batch": {11, nil, "3-4:[1] 5-6:[0] 7-7:[1] 10-10:[1] 11-12:[2]"},
		"a damaged batch": {13, errors.New("wrong checksum"), "3-4:[1] 5-6:[2] 7-7:[1] 10-10:[1] 11-12:[2]"},
	} {
		locks := locksOf(partitionID{}, ranges, kgo.FetchPartition{Records: records, Err: c.err}, c.next)
		for _, l := range locks {
			if l.record != nil {
				l.ack = kgo.AckAccept
			}
		}
		var got []string
		for _, b := range ackTopics(locks)[0].Partitions[0].AcknowledgementBatches {
			got = append(got, fmt.Sprintf("%d-%d:%v", b.FirstOffset, b.LastOffset, b.AcknowledgeTypes))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// TestRevokedPartitionIsForgotten checks that its acknowledgement does not add it to the session.
func TestRevokedPartitionIsForgotten(t *testing.T) {
	kept, revoked := partitionID{number: 1}, partitionID{number: 2}
	s := &session{wanted: []partitionID{kept}, added: []partitionID{kept}}
	r := &request{acks: []*lock{{recordID: recordID{partition: revoked}, ack: kgo.AckAccept}}}
	q := (&member{}).newFetch(s, r).(*kmsg.ShareFetchRequest)
	if len(q.Topics[0].Partitions) != 1 || len(q.ForgottenTopicsData) != 1 || q.ForgottenTopicsData[0].Partitions[0] != revoked.number {
		t.Errorf("the fetch is %+v", q)
	}
}

// TestLateRecordWaits has a broker answer after its slot has gone to another one's record.
func TestLateRecordWaits(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	now := time.Now()
	s := &session{wanted: []partitionID{{}}, request: &request{grant: grant{records: 1}, sent: now}}
	m := &member{Config: Config{Parallel: 1}, stopping: ctx, running: 1, sessions: []*session{s},
		held: map[recordID]*lock{}}
	late := &lock{record: &kgo.Record{}, ack: kgo.AckRenew}
	m.applyResponse(s, response{lockDuration: 30 * time.Second, acquired: []*lock{late}}, now)
	m.startWaiting()
	if r := m.nextRequest(s, now); len(m.waiting) != 1 || r.records > 0 || len(r.acks) > 0 {
		t.Errorf("%d records wait, and the request is %+v", len(m.waiting), r)
	}
	if r := m.nextRequest(s, now.Add(renewIntervalMax)); !r.renews || len(r.acks) != 1 {
		t.Errorf("the lock is not renewed: %+v", r)
	}
	stop()
	m.startWaiting()
	if r := m.nextRequest(s, now); r.renews || len(r.acks) != 1 || late.ack != kgo.AckRelease || !late.returned {
		t.Errorf("the record is not released: %+v", r)
	}
}
