package sdk

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/tracing"
)

// Forever is the value of a group's Retries with which no ordinary error sends a record to the dead
// letters.
const Forever = math.MaxInt

// Group is a consumer group that reads one or more topics. Its members share the partitions. Each
// call of Consume, ConsumeBatch or Transact is a member. Fields can be changed before such a call.
//
// Options that add topics, commit by themselves or keep control records are refused. So is
// read_uncommitted for Transact.
type Group[V any] struct {
	// Parallel limits how many handlers run at the same time.
	Parallel int
	// Retries is how many times a record is handled again after an error, or Forever. After that it
	// goes to the dead letters.
	Retries int
	// Backoff is the pause before the first retry. It doubles with each, up to 10 seconds. Other
	// keys are handled meanwhile.
	Backoff time.Duration
	// PauseAfter is how many records must fail, while none succeeds, to count as an outage. The group
	// then gives up no record and pauses until a probe succeeds. With 0 it never pauses.
	PauseAfter int
	// OutageTimeout is how long after its first failure a record is retried beyond Retries, as long as
	// no other record succeeds. It covers outages with fewer than PauseAfter records. With 0 it is 5
	// minutes, unless Retries or Backoff are below their defaults or PauseAfter is 0. A negative
	// value turns it off.
	OutageTimeout time.Duration
	// Timeout is when the context of a handler ends. If the handler does not return soon after, the
	// member ends with an error that names it. With 0 there is no limit.
	Timeout time.Duration
	// DeadLetters is the topic for records that cannot be handled. Their headers have the reason. If
	// it is empty, each topic NAME has the topic NAME.dead-letters.
	DeadLetters string
	// TransactionalID is the transactional ID of a member of Transact. It must differ between
	// members. An ID that stays the same after a restart ends its open transaction at once. By
	// default it is random.
	TransactionalID string
	// OnAssigned is called before the first record of partitions that the member has got. OnRevoked
	// is called after their last handler and commit, also if the member has lost them or stops. They
	// have 20 seconds. An error ends the member.
	OnAssigned, OnRevoked func(ctx context.Context, partitions []TopicPartition) error
	// Options are further options of franz-go, such as kgo.ConsumeResetOffset for new groups. By
	// default they read the topic from its start. An option that would break a guarantee is refused.
	Options []kgo.Opt

	topic   *Topic[V] // for the client and the codec
	name    string
	topics  []string
	pattern string
	members *members
}

// Group returns a consumer group with the default settings. It is created when it first consumes.
func (t *Topic[V]) Group(name string) *Group[V] {
	g := NewGroup(t.client, name, t.codec, t.name)
	g.DeadLetters = t.name + deadLettersSuffix
	return g
}

// NewGroup returns a consumer group that reads several topics with one codec.
func NewGroup[V any](c *Client, name string, codec Codec[V], topics ...string) *Group[V] {
	return &Group[V]{Parallel: 64, Retries: defaultRetries, Backoff: defaultBackoff, PauseAfter: 3,
		Timeout: 5 * time.Minute, topic: NewTopic(c, "", codec), name: name, topics: slices.Clone(topics),
		members: &members{}}
}

// NewPatternGroup returns a consumer group that reads all topics whose whole name matches a regular
// expression, except for dead-letter topics. It finds a new topic within 10 seconds.
func NewPatternGroup[V any](c *Client, name string, codec Codec[V], pattern string) *Group[V] {
	g := NewGroup(c, name, codec)
	g.pattern = pattern
	return g
}

// Consume calls handle for each record until ctx ends. Different keys are handled in parallel, and
// the records of a key in order. Records without a key keep the order of their partition.
//
// A record counts as handled when handle returns nil, or when it is in the dead letters. Only then
// is it committed. After a crash, the records since the last commit are handled again. Final,
// RetryAfter and Stop tell what an error means.
//
// When ctx ends, Consume waits for the running handlers, commits and returns nil. Before that it
// returns only an error that no wait can cure, such as a missing right.
func (g *Group[V]) Consume(ctx context.Context, handle func(context.Context, Record[V]) error) error {
	member := ctx
	call := func(ctx context.Context, from []entry, attempt int) (int, []*kgo.Record, error) {
		r, err := g.topic.decodeInput(ctx, member, from[0].record)
		if err != nil {
			return 1, nil, err
		}
		r.Attempt = attempt
		return 1, nil, handle(tracing.Extract(ctx, from[0].record.Headers), r)
	}
	return runMember(ctx, g.config(), handler{call: call, name: nameOf(handle)})
}

// ConsumeBatch is Consume for up to 1000 records at once. They are from one partition and in order.
// Partitions are handled in parallel. If a batch still fails after all retries, its records are
// handled one by one, each with its retries, so that only the records at fault go to the dead
// letters.
func (g *Group[V]) ConsumeBatch(ctx context.Context, handle func(context.Context, []Record[V]) error) error {
	member := ctx
	call := func(ctx context.Context, from []entry, attempt int) (int, []*kgo.Record, error) {
		batch := make([]Record[V], 0, len(from))
		for i := range from {
			r, err := g.topic.decodeInput(ctx, member, from[i].record)
			if err != nil && i == 0 {
				return 1, nil, err
			}
			if err != nil {
				break // it begins the next batch
			}
			r.Attempt = attempt
			batch = append(batch, r)
		}
		return len(batch), nil, handle(ctx, batch)
	}
	return runMember(ctx, g.config(), handler{call: call, batches: true, name: nameOf(handle)})
}

// Transact is Consume exactly once. All that handle produces with the context tx is kept until it
// returns nil, and is then committed in one transaction with the record's offset. If handle fails,
// nothing of it is written. If the broker refuses one of its outputs, the record goes to the dead
// letters instead, which are a part of the transaction too. If a topic refuses all records, as
// under a full budget, the transaction is repeated until it takes them.
//
// A transaction begins when handlers are done, so their time does not count towards its timeout.
// The outputs of one record may have 64 MiB, or the property buffer.memory if that is more.
func (g *Group[V]) Transact(ctx context.Context, handle func(tx context.Context, r Record[V]) error) error {
	client := g.topic.client
	limit := max(client.config.buffer.bytes, 64<<20)
	member := ctx
	call := func(ctx context.Context, from []entry, attempt int) (int, []*kgo.Record, error) {
		r, err := g.topic.decodeInput(ctx, member, from[0].record)
		if err != nil {
			return 1, nil, err
		}
		r.Attempt = attempt
		tx := newCollector(tracing.Extract(ctx, from[0].record.Headers), client, int(limit))
		defer tx.end() // also after a panic
		failure := handle(tx, r)
		outputs, err := tx.end()
		// The verdict of a codec counts even if the handler has replaced its error.
		if failure != nil && (recordAtFault(err) || fault.VerdictOf(failure).Stop) {
			return 1, nil, failure
		}
		return 1, outputs, err
	}
	config := g.config()
	config.transactional = true
	return runMember(ctx, config, handler{call: call, name: nameOf(handle)})
}

func (g *Group[V]) config() memberConfig {
	return memberConfig{client: g.topic.client, group: g.name, topics: g.topics, pattern: g.pattern, members: g.members,
		parallel: max(1, g.Parallel), timeout: g.Timeout, retries: g.retryPolicy(),
		deadLetters: g.DeadLetters, transactionalID: g.TransactionalID, onAssigned: g.OnAssigned, onRevoked: g.OnRevoked, options: g.Options}
}

// nameOf returns the name of a function and where it is.
func nameOf(function any) string {
	f := runtime.FuncForPC(reflect.ValueOf(function).Pointer())
	file, line := f.FileLine(f.Entry())
	return fmt.Sprintf("%s (%s:%d)", f.Name(), filepath.Base(file), line)
}
