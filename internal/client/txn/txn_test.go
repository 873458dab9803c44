package txn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSearch(t *testing.T) {
	for _, c := range []struct {
		name string
		// items has an x for each item that is refused.
		items string
		// together is how many items are accepted at once.
		together int
		tried    string
		found    []int
	}{
		{"nothing", "", 8, "", nil},
		{"all accepted", "....", 8, "0-4", nil},
		{"a single item", "x", 8, "0-1", []int{0}},
		{"the first", "x....", 8, "0-5 0-2 0-1 1-2 2-5", []int{0}},
		{"the last", "....x", 8, "0-5 0-2 2-5 2-3 3-5 3-4 4-5", []int{4}},
		{"one in each half", ".xx.", 8, "0-4 0-2 0-1 1-2 2-4 2-3 3-4", []int{1, 2}},
		{"all refused", "xxx", 8, "0-3 0-1 1-3 1-2 2-3", []int{0, 1, 2}},
		{"too large together", "......", 3, "0-6 0-3 3-6", nil},
	} {
		var tried []string
		var found []int
		for s := NewSearch(len(c.items)); !s.Done(); {
			from, to := s.Range()
			tried = append(tried, fmt.Sprintf("%d-%d", from, to))
			if s.Report(to-from > c.together || strings.Contains(c.items[from:to], "x")) {
				found = append(found, from)
			}
		}
		if got := strings.Join(tried, " "); got != c.tried || !slices.Equal(found, c.found) {
			t.Errorf("%s: tried %q and found %v, want %q and %v", c.name, got, found, c.tried, c.found)
		}
	}
}

func TestOutcomeOfError(t *testing.T) {
	for err, want := range map[error]Outcome{
		nil:                        Committed,
		kerr.OperationNotAttempted: Aborted,
		kerr.TransactionAbortable:  Aborted,
		kerr.ProducerFenced:        Fenced,
		kerr.InvalidProducerEpoch:  Fenced,
		kerr.InvalidTxnState:       Unknown,
		kerr.NotCoordinator:        Unknown,
		kerr.UnknownServerError:    Unknown,
		context.DeadlineExceeded:   Unknown,
		io.EOF:                     Unknown,
	} {
		if got := OutcomeOf(err); got != want || got.Known() != (want == Committed || want == Aborted) {
			t.Errorf("%v: the outcome is %d, want %d", err, got, want)
		}
	}
}

// TestOutcomeInState has a producer with the ID 7 and the epoch 3.
func TestOutcomeInState(t *testing.T) {
	for _, c := range []struct {
		private bool
		state   string
		id      int64
		epoch   int16
		want    Outcome
	}{
		{false, "PrepareCommit", 7, 3, Committed},
		{false, "CompleteCommit", 7, 4, Committed},
		{false, "CompleteCommit", 7, 5, Fenced},
		{false, "CompleteCommit", 8, 0, Fenced},
		{true, "CompleteCommit", 8, 0, Committed},
		{false, "PrepareAbort", 7, 4, Aborted},
		{false, "CompleteAbort", 7, 3, Aborted},
		{false, "Ongoing", 7, 3, Unknown},
		{false, "Ongoing", 7, 5, Fenced},
		{false, "Empty", 7, 4, Unknown},
	} {
		p := &Producer{private: c.private, id: 7, epoch: 3}
		state := &kmsg.DescribeTransactionsResponseTransactionState{State: c.state, ProducerID: c.id, ProducerEpoch: c.epoch}
		if got := p.outcomeIn(state); got != c.want {
			t.Errorf("%+v: the outcome is %d", c, got)
		}
	}
}

func TestOffsetsError(t *testing.T) {
	sent := []Offset{{Topic: "a", TopicID: [16]byte{1}}, {Topic: "b", TopicID: [16]byte{2}}}
	for _, c := range []struct {
		codes  []int16
		want   error
		denied string
	}{
		{[]int16{0, 0}, nil, ""},
		{[]int16{0}, kerr.UnknownServerError, ""},
		{[]int16{kerr.IllegalGeneration.Code, kerr.UnknownTopicID.Code}, kerr.IllegalGeneration, ""},
		{[]int16{kerr.UnknownTopicID.Code, kerr.TopicAuthorizationFailed.Code}, kerr.TopicAuthorizationFailed, "b"},
	} {
		response := &kmsg.TxnOffsetCommitResponse{}
		for i, code := range c.codes {
			response.Topics = append(response.Topics, kmsg.TxnOffsetCommitResponseTopic{TopicID: sent[i].TopicID,
				Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: code}}})
		}
		err := offsetsError(sent, response)
		denied := &DeniedError{}
		errors.As(err, &denied)
		if !errors.Is(err, c.want) || denied.Topic != c.denied {
			t.Errorf("%v: the error is %v for the topic %q, want %v for %q", c.codes, err, denied.Topic, c.want, c.denied)
		}
	}
}

// TestBeginFencesNobody checks that only Connect makes a client: this producer has no NewClient.
func TestBeginFencesNobody(t *testing.T) {
	p := NewProducer(Config{ID: "task"})
	if err := p.Begin(t.Context()); !errors.Is(err, errNotReady) {
		t.Errorf("the error is %v, want %v", err, errNotReady)
	}
}
