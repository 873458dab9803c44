package web

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/shared/headerless"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// progressInterval is how often a long Put commits, which bounds what a crash repeats.
const progressInterval = time.Second

// sink sends one request at a time, and holds nothing back when Put returns.
type sink struct {
	*connect.SinkTask
	*endpoint
	transport *http.Transport
	body      bodyFormat
	timeout   time.Duration
	// retried is nil if the statuses that can pass are retried.
	retried           statusRanges
	results, failures reporter
	// skipped counts the records that behavior.on.error has skipped.
	skipped int
	// sent has the progress within this Put, and committed the time of the last commit.
	sent      connect.Checkpoints
	committed time.Time
	// previous has the target of each partition's last record.
	previous map[connect.Partition]target
}

// item is a record as a part of a request.
type item struct {
	record *connect.Record
	target
	// batchKey is shared by the records of a request too.
	batchKey string
	value    []byte
}

// target is what the records of one request share.
type target struct{ method, url string }

// openSink prepares the topics for reports. A request whose report fails would be repeated forever.
func openSink(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	s, err := newSink(t)
	for _, r := range []reporter{s.results, s.failures} {
		if err == nil && r.Name != "" {
			err = t.PrepareTopic(ctx, r.NewTopic)
		}
	}
	return s, err
}

// newSink checks the settings. It makes no connection.
func newSink(t *connect.SinkTask) (*sink, error) {
	c := t.Config
	s := &sink{SinkTask: t, sent: connect.Checkpoints{}, previous: map[connect.Partition]target{},
		timeout: cmp.Or(time.Duration(c.Int("http.timeout"))*time.Second, c.Duration("http.request.timeout.ms"))}
	var errs [6]error
	s.endpoint, errs[0] = newEndpoint(&t.Task)
	s.body, errs[1] = newBodyFormat(c)
	s.retried, errs[2] = parseStatusRanges(c.List("retry.on.status.codes"))
	s.results, errs[3] = newReporter(&t.Task, "result")
	s.failures, errs[4] = newReporter(&t.Task, "error")
	needsKey := c.Text("behavior.on.null.values") == "delete" && !behaviorOf(c).deletesWithoutKey
	if needsKey && !strings.Contains(s.template, "${key}") {
		errs[5] = connect.Invalid("behavior.on.null.values", "delete needs ${key} in http.api.url")
	}
	s.transport = &http.Transport{DialContext: (&net.Dialer{Timeout: c.Duration("http.connect.timeout.ms")}).DialContext,
		TLSClientConfig: s.tls, TLSHandshakeTimeout: c.Duration("http.connect.timeout.ms"), IdleConnTimeout: time.Minute,
		MaxResponseHeaderBytes: 64 << 10, DisableCompression: true, Proxy: http.ProxyURL(s.proxy)}
	return s, errors.Join(errs[:]...)
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.committed = time.Now()
	err := s.put(ctx, records)
	if err != nil && ctx.Err() == nil {
		s.commitProgress(ctx) // at worst the requests are repeated
	}
	clear(s.sent)
	return err
}

func (s *sink) put(ctx context.Context, records []connect.Record) error {
	var batch []item
	size, countMax, sizeMax := 0, s.body.countMax, int(s.Config.Int("batch.max.bytes"))
	for i := range records {
		if loss := s.checkLosses(&records[i]); loss != nil {
			return cmp.Or(s.deliver(ctx, batch), connect.Stop(&records[i], loss))
		}
		next, fault := s.newItem(&records[i])
		if fault == nil && next.record == nil {
			continue
		}
		if fault == nil && s.repeatsDelete(next) {
			continue
		}
		if len(batch) > 0 && (fault != nil || next.target != batch[0].target || next.batchKey != batch[0].batchKey || next.method == http.MethodDelete ||
			len(batch) >= countMax || size+len(next.value) > sizeMax) {
			if err := s.deliver(ctx, batch); err != nil {
				return err
			}
			batch = batch[:0]
			size = 0
		}
		if fault != nil {
			if err := s.fail(ctx, []item{next}, nil, fault, true); err != nil {
				return err
			}
			s.advance(&records[i])
			continue
		}
		batch = append(batch, next)
		size += len(next.value)
	}
	return s.deliver(ctx, batch)
}

func (s *sink) checkLosses(r *connect.Record) error {
	const onNull = "behavior.on.null.values"
	if r.Value.Value == nil && !s.Config.Has(onNull) && s.Config.Text(onNull) == "ignore" {
		return s.Losses.CheckIgnored(r)
	}
	return headerless.Check(&s.Task, r)
}

// repeatsDelete notes an item, and reports whether it is the tombstone after a flattened delete.
func (s *sink) repeatsDelete(next item) bool {
	previous := s.previous[next.record.From]
	s.previous[next.record.From] = next.target
	return next.method == http.MethodDelete && next.target == previous && cdc.IsCaptured(next.record.Headers)
}

// newItem returns an item without a record for one that is ignored.
func (s *sink) newItem(r *connect.Record) (next item, err error) {
	next = item{record: r, target: target{method: s.Config.Text("request.method")}}
	switch behavior := s.Config.Text("behavior.on.null.values"); {
	case r.Value.Value != nil:
		next.value, err = s.body.encode(r)
	case behavior == "delete":
		next.method = http.MethodDelete
	case behavior == "fail":
		err = errors.New("the record is a tombstone: set behavior.on.null.values")
	case behavior == "log":
		s.Log.Info("a tombstone is ignored", "topic", r.From.Topic, "partition", r.From.Number, "offset", r.Offset)
		return item{}, nil
	default:
		return item{}, nil
	}
	template := s.template
	// Confluent's connector appends the key.
	if next.method == http.MethodDelete && !strings.Contains(template, "${key}") {
		path, _, _ := strings.Cut(template, "?")
		template = strings.TrimSuffix(path, "/") + "/${key}" + template[len(path):]
	}
	next.url = fill(template, func(name string) string {
		value, fault := s.body.urlPart(r, name)
		err = cmp.Or(err, fault)
		return value
	})
	next.batchKey = fill(s.body.keyPattern, func(name string) string {
		value, _ := s.body.urlPart(r, name) // records without it share a batch
		return value
	})
	return next, err
}

// deliver sends a batch. If the content is refused, it halves the batch down to the bad records.
func (s *sink) deliver(ctx context.Context, batch []item) error {
	if len(batch) == 0 {
		return nil
	}
	request := s.newRequest(batch)
	answer, err := s.send(ctx, request)
	failure, isFailure := errors.AsType[*requestError](err)
	isBad := isFailure && failure.isBadContent() && !behaviorOf(s.Config).failsWholeBatch
	switch {
	case err == nil:
		err = s.reportResult(ctx, batch, answer)
	case isBad && len(batch) > 1:
		err = s.deliverHalves(ctx, batch)
	case isFailure && ctx.Err() == nil:
		err = s.fail(ctx, batch, request.body, err, isBad)
	}
	if err != nil {
		return err
	}
	for _, done := range batch {
		s.advance(done.record)
	}
	if time.Since(s.committed) < progressInterval {
		return nil
	}
	return s.commitProgress(ctx)
}

// fail reports records that are not delivered. It returns nil if they are skipped. isBad marks a
// single record that is itself the cause.
func (s *sink) fail(ctx context.Context, batch []item, body []byte, cause error, isBad bool) error {
	if err := s.reportFailure(ctx, batch, body, cause); err != nil {
		return err
	}
	first, behavior := batch[0].record, s.Config.Text("behavior.on.error")
	switch {
	case behavior == "fail" && isBad:
		return s.Reject(ctx, first, cause)
	case behavior == "fail":
		return cause
	case behavior == "log" || s.skipped == 0:
		s.Log.Warn("behavior.on.error skips the records of a failed request", "topic", first.From.Topic, "partition", first.From.Number,
			"offset", first.Offset, "records", len(batch), "err", cause)
	}
	s.skipped += len(batch)
	s.Report("undelivered", text.Plural(s.skipped, "record")+" skipped by behavior.on.error; the last: "+cause.Error())
	return nil
}

func (s *sink) deliverHalves(ctx context.Context, batch []item) error {
	if err := s.deliver(ctx, batch[:len(batch)/2]); err != nil {
		return err
	}
	return s.deliver(ctx, batch[len(batch)/2:])
}

// newRequest derives the Idempotency-Key from the places of the records and from the request.
func (s *sink) newRequest(batch []item) request {
	r := request{target: batch[0].target}
	hash := sha256.New()
	fmt.Fprintf(hash, "%q %q %q\n", s.Group, s.Name, r.target)
	values := make([][]byte, len(batch))
	for i, it := range batch {
		fmt.Fprintln(hash, it.record.From, s.Checkpoints[it.record.From].Lineage, it.record.Offset)
		values[i] = it.value
	}
	if r.method != http.MethodDelete {
		r.body = append(append([]byte(s.body.prefix), bytes.Join(values, []byte(s.body.separator))...), s.body.suffix...)
	}
	hash.Write(r.body)
	r.key = hex.EncodeToString(hash.Sum(nil)[:16])
	return r
}

func (s *sink) advance(r *connect.Record) { s.setProgress(r.From, r.Offset+1) }

func (s *sink) setProgress(p connect.Partition, next int64) {
	checkpoint := s.Checkpoints[p]
	checkpoint.Next = next
	s.sent[p] = checkpoint
}

func (s *sink) commitProgress(ctx context.Context) error {
	s.committed = time.Now()
	if len(s.sent) == 0 {
		return nil
	}
	defer clear(s.sent)
	return s.Commit(ctx, s.sent)
}

func (*sink) Flush(context.Context, connect.Checkpoints) error { return nil }

func (s *sink) Close() error {
	s.transport.CloseIdleConnections()
	s.Report("retrying", "")
	return nil
}
