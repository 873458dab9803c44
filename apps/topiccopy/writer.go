package topiccopy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/refusal"
	"github.com/troupe-broker/troupe/internal/client/squeeze"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	commitInterval  = 500 * time.Millisecond
	abortTimeout    = 5 * time.Second
	bufferedBytes   = 4 << 20
	bufferedRecords = 10_000
	checkpointBytes = 1_000_000
	// headerOverhead is what a header adds to its name and value, for the rate.
	headerOverhead = 8
)

// codecs are in the order of their numbers in a batch's attributes.
var codecs = [8]kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
	kgo.Lz4Compression(), kgo.ZstdCompression()}

// writer commits records together with their checkpoints. A failed transaction ends the run, since
// only the stored checkpoint shows whether it was committed.
type writer struct {
	options  *Options
	target   *topic
	producer *txn.Producer
	checker  *checker
	key      []byte
	// headers are added to each record.
	headers []kgo.RecordHeader

	// cutsBatches is set if the client has no limit for batches, so that the writer must end them.
	// unflushed is at least the size of the batch that it is filling.
	cutsBatches bool
	unflushed   int
	// large is the place of the open transaction's record that only the broker can judge, or empty.
	large string

	// pending is the rest of a chunk that the last transaction has begun, or nil.
	pending *chunk
	// due is when the rate allows the next record.
	due               time.Time
	mayLackTombstones bool
}

// newWriter returns a writer that compresses like the sample. It is not connected.
func newWriter(ctx context.Context, o *Options, source, target *topic, sample []*kgo.Record, cutsBatches bool) *writer {
	w := &writer{options: o, target: target, checker: newChecker(ctx, o, source, target), cutsBatches: cutsBatches}
	w.key = checkpointKey(o, source, target)
	if o.OriginHeader {
		for _, name := range originsOf(source, target) {
			w.headers = append(w.headers, kgo.RecordHeader{Key: protocol.OriginHeader, Value: []byte(name)})
		}
	}
	var codec uint8
	for _, r := range sample {
		codec = max(codec, r.Attrs.CompressionType())
	}
	var refusals refusal.Log
	options := append(refusals.Options(target.kafka),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codecs[codec]),
		kgo.MaxBufferedBytes(max(bufferedBytes, target.batchBytes())), kgo.MaxBufferedRecords(bufferedRecords),
		txn.OneAttempt(func(int16) time.Duration { return time.Minute }),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			if topic == target.name {
				return int32(target.batchBytes())
			}
			return checkpointBytes
		}))
	if cutsBatches {
		usual, _ := kgo.DefaultCompressor(codecs[codec]) // all these codecs are valid
		options = append(append(options, squeeze.Unlimited()...),
			kgo.WithCompressor(squeeze.Compressor{BatchBytes: target.batchBytes(), Usual: usual}))
	}
	w.producer = txn.NewProducer(txn.Config{ID: fmt.Sprintf("troupe-copy-%s-%.8x", target.name, sha256.Sum256(w.key)),
		WithReason: refusals.Explain,
		NewClient: func(own ...kgo.Opt) (*kgo.Client, error) {
			return o.Target.Dial(ctx, slices.Concat(options, own)...)
		}})
	return w
}

// copyAll writes the chunks. Its first transaction has only a checkpoint, so that the next run
// recognizes the target even if all its records are aborted.
func (w *writer) copyAll(ctx context.Context, p *plan, chunks <-chan chunk) (result Result, stop error) {
	state, before := &p.state, p.state.Records
	defer w.warnOfLosses(state)
	state.Running = true
	err := w.commit(ctx, state, func(*txn.Writer) {})
	for err == nil {
		result = Result{state.Records - before, state.Records, state.Skipped, state.Routing.Partitioner}
		w.options.Progress(p.progress())
		if stop != nil {
			w.awaitMarkers(ctx)
		}
		if errors.Is(stop, errComplete) {
			return result, nil
		} else if errors.Is(stop, errLargeRecord) {
			return result, stop
		} else if stop != nil {
			return result, fmt.Errorf("%w\nRecords copied so far: %d. The next run continues there", stop, result.Total)
		}
		err = w.commit(ctx, state, func(out *txn.Writer) {
			stop = w.fill(ctx, out, state, chunks)
			state.Running = stop == nil
			if errors.Is(stop, errComplete) && state.To.Spec.Kind == offsets.AtEnd {
				state.Since = p.began
			}
		})
	}
	aborting, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_ = w.producer.Abort(aborting) // otherwise the next run or the transaction's timeout ends it
	if txn.OutcomeOf(err) == txn.Fenced {
		err = fmt.Errorf("another run has taken over this copy, or its transaction has timed out: %w", err)
	}
	if w.large != "" && fault.TooLarge(err) {
		err = fmt.Errorf("%s: the record is too large for the target even when it is compressed: "+
			"raise its max.message.bytes and segment.bytes", w.large)
	}
	return result, fmt.Errorf("%w\nRecords copied so far: at least %d", err, before+result.Records)
}

// commit runs one transaction, even if ctx has ended.
func (w *writer) commit(ctx context.Context, state *checkpoint, fill func(*txn.Writer)) error {
	ctx, cancel := w.options.bound(context.WithoutCancel(ctx))
	defer cancel()
	if err := w.producer.Begin(ctx); err != nil {
		return err
	}
	id, epoch, err := w.producer.Client().ProducerID(ctx)
	if err == nil {
		err = w.producer.Write(ctx, fill)
	}
	if err != nil {
		return err
	}
	current := topic{kafka: w.target.kafka, name: w.target.name, explain: w.target.explain}
	if err := current.identify(ctx); err != nil || current.identity != w.target.identity {
		return cmp.Or(err, fmt.Errorf("%s was created again or has grown during the copy", current.name))
	}
	// The checkpoint comes last, because other copies cannot start while it is uncommitted.
	last := &kgo.Record{Topic: w.options.CheckpointTopic, Key: w.key}
	last.Value, err = json.Marshal(state)
	if err == nil {
		err = w.producer.Write(ctx, func(out *txn.Writer) { out.Produce(last) })
	}
	if err != nil {
		return err
	}
	if last.ProducerID != id || last.ProducerEpoch != epoch {
		return errors.New("the producer has taken a new epoch, which has aborted its transaction")
	}
	_, err = w.producer.Commit(ctx)
	return err
}

// fill produces records for one commitInterval. An error is the reason to stop after the commit.
func (w *writer) fill(ctx context.Context, out *txn.Writer, state *checkpoint, chunks <-chan chunk) error {
	interval, cancel := context.WithTimeout(ctx, commitInterval)
	defer cancel()
	w.large = ""
	for before := state.Records; interval.Err() == nil && w.large == ""; {
		switch c := w.pending; {
		case c == nil:
			select {
			case next := <-chunks:
				w.pending = &next
			case <-interval.Done():
			}
		case c.err != nil:
			return c.err
		case len(c.records) == 0:
			state.Next[c.partition] = c.next
			state.Skipped += c.skipped
			w.mayLackTombstones = w.mayLackTombstones || c.mayLackTombstones
			w.pending = nil
		case w.options.Rate > 0 && time.Until(w.due) > 0:
			delay.For(interval, time.Until(w.due))
		case w.isLarge(c.records[0]) && !w.cutsBatches:
			return errLargeRecord
		case w.isLarge(c.records[0]) && state.Records > before: // its refusal would abort the others
			return nil
		default:
			if err := w.produce(ctx, out, state, c.records[0]); err != nil {
				return err
			}
			c.records = c.records[1:]
		}
	}
	return context.Cause(ctx)
}

// errLargeRecord ends a run whose client would refuse the next record.
var errLargeRecord = errors.New("a record fits the target only if it is compressed")

func (w *writer) isLarge(r *kgo.Record) bool {
	added := link.BytesOf(&kgo.Record{Headers: w.headers}, link.RecordOverhead)
	return squeeze.SizeOf(r)+added > w.target.batchBytes()
}

func (w *writer) produce(ctx context.Context, out *txn.Writer, state *checkpoint, r *kgo.Record) error {
	place := func() string { return fmt.Sprintf("%s/%d at offset %d", r.Topic, r.Partition, r.Offset) }
	if w.isLarge(r) {
		w.large = place()
	}
	r.Headers = append(slices.Clip(r.Headers), w.headers...)
	partition, err := state.Routing.route(r, w.options.OrderByTime || state.Partition >= 0)
	if err == nil {
		err = w.checker.check(ctx, r)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", place(), err)
	}
	if rate := w.options.Rate; rate > 0 {
		if time.Since(w.due) > commitInterval { // a pause earns no burst
			w.due = time.Now()
		}
		w.due = w.due.Add(time.Duration(link.BytesOf(r, headerOverhead)) * time.Second / time.Duration(rate))
	}
	state.Next[r.Partition] = r.Offset + 1
	state.Records++
	*r = kgo.Record{Topic: w.target.name, Partition: partition, Key: r.Key, Value: r.Value, Headers: r.Headers,
		Timestamp: r.Timestamp}
	if w.cutsBatches {
		if w.unflushed+squeeze.SizeOf(r) > w.target.batchBytes() {
			out.Flush()
			w.unflushed = 0
		}
		w.unflushed += squeeze.SizeOf(r)
	}
	out.Produce(r)
	return nil
}

func (w *writer) warnOfLosses(state *checkpoint) {
	o := w.options
	if state.Aborted {
		o.warnf("an earlier run was cut off, so %s may have aborted records: "+
			"consumers see them as duplicates unless they set isolation.level=read_committed", w.target.name)
	}
	if state.Skipped > 0 {
		o.warnf("the copy lacks %s that the source had deleted", text.Plural(state.Skipped, "offset"))
	}
	if w.mayLackTombstones {
		o.Warn(lateForTombstones)
	}
	if count := w.checker.expired; count > 0 {
		o.warnf("%s may soon delete %s older than its retention.ms, unless Troupe's safeguards count from the arrival",
			w.target.name, text.Plural(count, "record"))
	}
}

// awaitMarkers lets the user's next command see what was copied. It also waits after an
// interruption, but briefly.
func (w *writer) awaitMarkers(ctx context.Context) {
	waiting, cancel := w.options.bound(ctx)
	defer cancel()
	if ctx.Err() != nil {
		waiting, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
	}
	w.producer.AwaitMarkers(waiting)
}
