package kafka

import (
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// listTransactionsAPI serves ListTransactions, which lists the transactional ids whose coordinator
// is on this broker, and no others (L9, S98). v1 filters by the age of a transaction (KIP-994), v2
// by a pattern that matches the whole id (KIP-1152).
var listTransactionsAPI = api{key: 66, min: 0, max: 2, handle: decoded(onListTransactions), schema: "[s] [8] 8@1+ s@2+"}

func onListTransactions(c stage.Context, r *Request, q *kmsg.ListTransactionsRequest) {
	pattern, err := wholePattern(stringOrEmpty(q.TransactionalIDPattern))
	if err != nil {
		resp := kmsg.NewPtrListTransactionsResponse()
		resp.ErrorCode = int16(message.InvalidRegularExpression)
		r.Respond(c, resp)
		return
	}
	ask := &message.ListTransactions{ProducerIDs: q.ProducerIDFilters, States: q.StateFilters, MinDuration: -1}
	if r.Version >= 1 && q.DurationFilterMillis >= 0 {
		ask.MinDuration = time.Duration(min(q.DurationFilterMillis, durationMillisMax)) * time.Millisecond
	}
	at := r.localCoordinators(txnTopic)
	lists := make([][]message.ListedTransaction, len(at))
	failure := message.OK
	g := newFanIn(func(c stage.Context) { r.Respond(c, listTransactionsResponse(r, q, lists, failure, pattern)) })
	for i := range at {
		g.pending++
		askCoordinator(c, r, at[i], ask, coordinatorTimeout, message.CoordinatorNotAvailable, func(c stage.Context, listed *message.TransactionsListed, code message.Code) {
			if code == message.OK {
				lists[i] = listed.Transactions
			} else {
				failure = firstError(failure, listErrorCode(r, c, at[i], code))
			}
			g.arrived(c)
		})
	}
	g.allAsked(c)
}

// durationMillisMax is the longest time.Duration in milliseconds.
const durationMillisMax = int64((1<<63 - 1) / time.Millisecond)

// wholePattern compiles an RE2 pattern, which Kafka uses too, to match a whole string. It returns
// nil for an empty pattern, which matches everything.
func wholePattern(text string) (*regexp.Regexp, error) {
	if text == "" {
		return nil, nil
	}
	if _, err := regexp.Compile(text); err != nil {
		return nil, err
	}
	return regexp.Compile(`^(?:` + text + `)$`)
}

func listTransactionsResponse(r *Request, q *kmsg.ListTransactionsRequest, lists [][]message.ListedTransaction, failure message.Code, pattern *regexp.Regexp) *kmsg.ListTransactionsResponse {
	resp := kmsg.NewPtrListTransactionsResponse()
	resp.ErrorCode = int16(failure)
	if failure != message.OK {
		return resp
	}
	for _, state := range q.StateFilters {
		if !slices.Contains(message.TransactionStates(), state) {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, state)
		}
	}
	complete := byte(1)
	for _, l := range slices.Concat(lists...) {
		// The pattern comes second, so that the tag reveals nothing about a hidden ID.
		if !r.maySee(kmsg.ACLResourceTypeTransactionalId, l.TransactionalID) {
			complete = 0
		} else if pattern == nil || pattern.MatchString(l.TransactionalID) {
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{TransactionalID: l.TransactionalID,
				ProducerID: l.ProducerID, TransactionState: l.State})
		}
	}
	if _, asked := protocol.Field(&q.UnknownTags, protocol.CompleteTag); asked {
		if r.lacksTxnCoordinator() {
			complete = 0
		}
		resp.UnknownTags.Set(protocol.CompleteTag, []byte{complete})
	}
	return resp
}

// lacksTxnCoordinator reports whether a partition of the transactions' topic has no leader.
func (r *Request) lacksTxnCoordinator() bool {
	if t := r.Image.Topic(txnTopic); t != nil {
		for i := range t.Partitions {
			if t.Partitions[i].Leader == message.NoNode {
				return true
			}
		}
	}
	return false
}
