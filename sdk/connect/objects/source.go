package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/objects/store"
	"github.com/troupe-broker/troupe/sdk/text"
)

// progress is the offset of one object.
type progress struct {
	version string
	// records counts those that were read, and digest is the hash of their values.
	records int64
	digest  string
	// rows also counts bad ones.
	rows   int64
	isDone bool
	// fault is why the rest of the object was skipped.
	fault string
	// listing is the number of the last one that had the object. It is not stored.
	listing int
}

func partitionOf(key string) connect.Fields {
	if !utf8.ValidString(key) { // JSON would change it
		return connect.Fields{"escaped_key": url.PathEscape(key)}
	}
	return connect.Fields{"key": key}
}

func keyOf(partition connect.Fields) string {
	key, _ := url.PathUnescape(partition.Text("escaped_key")) // a wrong one is no object's
	return key + partition.Text("key")
}

func (p progress) offset(key string) connect.Offset {
	position := connect.Fields{"version": p.version, "records": p.records, "rows": p.rows, "digest": p.digest, "done": p.isDone}
	if p.fault != "" {
		position["error"] = p.fault
	}
	return connect.Offset{Partition: partitionOf(key), Position: position}
}

func progressOf(f connect.Fields) progress {
	return progress{version: f.Text("version"), records: f.Int("records"), rows: f.Int("rows"), digest: f.Text("digest"),
		isDone: f["done"] == true, fault: f.Text("error")}
}

func checkOffset(o connect.Offset) error {
	if keyOf(o.Partition) == "" || len(o.Partition) != 1 {
		return errors.New(`the partition must be {"key": KEY}`)
	}
	if p := progressOf(o.Position); o.Position != nil && (p.version == "" || p.digest == "" || p.records < 0) {
		return errors.New("the offset must be one that the connector has written, or null to read the object again")
	}
	return nil
}

// source lists a prefix, and reads the objects that it has no finished offset for.
type source struct {
	sourceOptions
	task  *connect.Task
	store store.Store
	known map[string]progress
	// waiting has the rest of the last listing, and current is being read or nil.
	waiting []store.Object
	current *reading
	// listings counts them, and the next is due at nextListing.
	listings    int
	nextListing time.Time
}

func openSource(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
	task := t.Task // the offsets need not stay in memory
	options, err := newSourceOptions(&task)
	if err != nil {
		return nil, err
	}
	s := &source{sourceOptions: options, task: &task, known: map[string]progress{}}
	for _, o := range t.Offsets {
		if key := keyOf(o.Partition); t.Owns(key) {
			s.known[key] = progressOf(o.Position)
		}
	}
	s.store, err = store.Open(s.task)
	return s, err
}

func (s *source) Close() error {
	s.closeCurrent()
	return s.store.Close()
}

func (s *source) closeCurrent() {
	if s.current != nil {
		s.current.close()
		s.current = nil
	}
}

func (s *source) Poll(ctx context.Context) (b connect.Batch, err error) {
	for err == nil && len(b.Offsets) == 0 {
		switch {
		case s.current != nil:
			b, err = s.read(ctx)
		case len(s.waiting) > 0:
			o := s.waiting[0]
			s.waiting = s.waiting[1:]
			s.current = &reading{options: &s.sourceOptions, in: store.Reader{Store: s.store, Object: o}, earlier: s.known[o.Key]}
		default:
			b.Offsets, err = s.list(ctx)
		}
	}
	return b, err
}

// read returns a batch of the current object. It is empty if the object has changed meanwhile.
func (s *source) read(ctx context.Context) (connect.Batch, error) {
	r, key := s.current, s.current.in.Object.Key
	r.in.Context = ctx
	b, err := r.nextBatch(s.topicOf(key))
	if err != nil {
		s.closeCurrent()
	}
	switch {
	case errors.Is(r.in.Err, store.ErrChanged):
		s.task.Log.Warn("an object was replaced or deleted before it was read to its end", "key", key)
		return connect.Batch{}, nil
	case r.in.Err != nil:
		return connect.Batch{}, fmt.Errorf("reading %s: %w", text.Escape(key), r.in.Err)
	case ctx.Err() != nil:
		return connect.Batch{}, ctx.Err()
	case err != nil && err != io.EOF:
		b.Skipped = append(b.Skipped, err)
		r.fault = text.Clip(err.Error(), 300)
	}
	r.isDone = err != nil
	r.listing = s.listings
	s.known[key] = r.progress
	b.Offsets = []connect.Offset{r.offset(key)}
	return b, nil
}

// list waits until a listing is due, and fills waiting. It returns offsets that are to be deleted.
func (s *source) list(ctx context.Context) ([]connect.Offset, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Until(s.nextListing)):
	}
	s.listings++
	s.waiting = nil
	began, count, added := time.Now(), 0, 0
	err := s.store.List(ctx, s.prefix, s.settle, func(o store.Object, isSettled bool) error {
		if !s.task.Owns(o.Key) || s.topicOf(o.Key) == "" {
			return nil
		}
		count++
		p, isKnown := s.known[o.Key]
		if isKnown {
			p.listing = s.listings
			s.known[o.Key] = p
		} else {
			added++
		}
		if count > s.objectsMax {
			return connect.Invalid("objects.max", "a task has more than %d objects: raise it or tasks.max, or delete objects that were read",
				s.objectsMax)
		}
		isRead := p.isDone && p.version == o.Version && (p.fault == "" || s.skipsBad)
		if isSettled && o.Size > 0 && !isRead {
			s.waiting = append(s.waiting, o)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.nextListing = time.Now().Add(max(s.poll, 4*time.Since(began)))
	slices.SortFunc(s.waiting, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	s.task.Report("objects", fmt.Sprintf("%s listed, %s of them new", text.Count(count), text.Count(len(s.waiting))))
	s.reportFaults()
	if len(s.known)+added > s.objectsMax {
		return s.forgetMissing(), nil
	}
	return nil, nil
}

// forgetMissing drops the offsets of objects that the last listing lacks. That waits until room is
// needed, since a directory can be missing only for a while.
func (s *source) forgetMissing() (deleted []connect.Offset) {
	for key, p := range s.known {
		if p.listing != s.listings {
			delete(s.known, key)
			deleted = append(deleted, connect.Offset{Partition: partitionOf(key)})
		}
	}
	return deleted
}

// reportFaults names the first of the listed objects that could not be read to their ends.
func (s *source) reportFaults() {
	first, count := "", 0
	for _, p := range s.known {
		if p.fault != "" && p.listing == s.listings {
			first = min(cmp.Or(first, p.fault), p.fault)
			count++
		}
	}
	if count > 0 {
		first = text.Plural(count, "object") + ": " + first
	}
	s.task.Report("unreadable", first)
}
