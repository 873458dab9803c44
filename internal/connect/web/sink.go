package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// progressInterval is how often a long Put commits, which bounds what a crash repeats.
const progressInterval = time.Second

// sink sends one request at a time, and holds nothing back when Put returns.
type sink struct {
	*connect.SinkTask
	*endpoint
	transport                 *http.Transport
	isJSON                    bool
	prefix, separator, suffix string
	// sent has the progress within this Put, and committed the time of the last commit.
	sent      connect.Checkpoints
	committed time.Time
	inexact   cdc.Inexact
	// previous has the target of each partition's last record.
	previous map[connect.Partition]target
}

// item is a record as a part of a request.
type item struct {
	record *connect.Record
	target
	value []byte
}

// target is what the records of one request share.
type target struct{ method, url string }

func openSink(_ context.Context, t *connect.SinkTask) (connect.Sink, error) {
	e, err := newEndpoint(&t.Task)
	if err != nil {
		return nil, err
	}
	c := t.Config
	s := &sink{SinkTask: t, endpoint: e, isJSON: c.Text("request.body.format") == "json", prefix: c.Text("batch.prefix"),
		separator: c.Text("batch.separator"), suffix: c.Text("batch.suffix"), sent: connect.Checkpoints{},
		previous: map[connect.Partition]target{}}
	if s.isJSON && c.Bool("batch.json.as.array") {
		s.prefix = "["
		s.separator = ","
		s.suffix = "]"
	}
	s.transport = &http.Transport{DialContext: (&net.Dialer{Timeout: c.Duration("http.connect.timeout.ms")}).DialContext,
		TLSClientConfig: e.tls, TLSHandshakeTimeout: c.Duration("http.connect.timeout.ms"), IdleConnTimeout: time.Minute,
		MaxResponseHeaderBytes: 64 << 10, DisableCompression: true}
	return s, nil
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
	size, countMax, sizeMax := 0, int(s.Config.Int("batch.max.size")), int(s.Config.Int("batch.max.bytes"))
	for i := range records {
		s.inexact.Note(&s.Task, &records[i])
		next, fault := s.newItem(&records[i])
		if fault == nil && next.record == nil {
			s.Ignore(&records[i])
			continue
		}
		if fault == nil && s.repeatsDelete(next) {
			continue
		}
		if len(batch) > 0 && (fault != nil || next.target != batch[0].target || next.method == http.MethodDelete ||
			len(batch) >= countMax || size+len(next.value) > sizeMax) {
			if err := s.deliver(ctx, batch); err != nil {
				return err
			}
			batch = batch[:0]
			size = 0
		}
		if fault != nil {
			if err := s.Reject(ctx, &records[i], fault); err != nil {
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
		next.value, err = s.encode(r.Value)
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
	var key []byte
	if err == nil && strings.Contains(s.template, "${key}") {
		key, err = asText(r.Key)
		if err == nil && (r.Key.Value == nil || len(key) <= 2 && len(bytes.Trim(key, ".")) == 0) {
			err = errors.New("${key} needs a key that is not null, empty, . or two dots")
		}
	}
	next.url = fill(s.template, r.Topic, string(key))
	return next, err
}

// asText returns strings and bytes as they are, and all else as JSON.
func asText(d connect.Data) ([]byte, error) {
	if text, isText := d.Value.(string); isText {
		return []byte(text), nil
	}
	if raw, isBytes := d.Value.([]byte); isBytes && (d.Schema == nil || d.Schema.Name != connect.DecimalName) {
		return raw, nil
	}
	return convert.AppendReadableJSON(nil, d)
}

// encode leaves a text that is a JSON object or array as it is, also with the format json.
func (s *sink) encode(d connect.Data) ([]byte, error) {
	text, err := asText(d)
	switch d.Value.(type) {
	case string, []byte:
		start := bytes.TrimSpace(text)
		if s.isJSON && (len(start) == 0 || start[0] != '{' && start[0] != '[' || !json.Valid(text)) {
			return convert.AppendReadableJSON(nil, d)
		}
	}
	return text, err
}

// deliver sends a batch. If the content is refused, it halves the batch down to the bad records.
func (s *sink) deliver(ctx context.Context, batch []item) error {
	if len(batch) == 0 {
		return nil
	}
	err := s.send(ctx, s.newRequest(batch))
	if response, ok := errors.AsType[*responseError](err); ok && response.isBadContent() {
		if len(batch) == 1 {
			err = s.Reject(ctx, batch[0].record, err)
		} else {
			err = s.deliverHalves(ctx, batch)
		}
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
		r.body = append(append([]byte(s.prefix), bytes.Join(values, []byte(s.separator))...), s.suffix...)
	}
	hash.Write(r.body)
	r.key = hex.EncodeToString(hash.Sum(nil)[:16])
	return r
}

func (s *sink) advance(r *connect.Record) {
	checkpoint := s.Checkpoints[r.From]
	checkpoint.Next = r.Offset + 1
	s.sent[r.From] = checkpoint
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
