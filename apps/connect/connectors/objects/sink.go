package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sink collects the records of each partition in a batch of objects. When the batch is due, it
// commits the batch's intent and then writes the objects. A task that finds an intent repeats it.
type sink struct {
	sinkOptions
	task       *connect.SinkTask
	store      store.Store
	partitions map[connect.Partition]*partition
	// writer is a random name, which marks the objects of its batches.
	writer string
	// bytes is the memory of all batches that are not repeated.
	bytes int
	// directory is reused for each record.
	directory []byte
	// written, tombstones and renamed are counts for the status.
	written, tombstones, renamed int
}

func (v service) openSink(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	options, err := newSinkOptions(t.Config)
	if err != nil {
		return nil, err
	}
	options.buffer = bounded.NewBuffer(ctx, int64(options.bufferBytes), t.Config.Has("buffer.bytes"))
	if options.keepsLatest {
		return v.openLatestSink(t, options)
	}
	s := &sink{sinkOptions: options, task: t, writer: randomName(), partitions: map[connect.Partition]*partition{}}
	s.store, err = v.open(&t.Task)
	if err != nil {
		return nil, err
	}
	for id, checkpoint := range t.Checkpoints {
		p := &partition{Partition: id}
		s.partitions[id] = p
		if checkpoint.State == "" {
			continue
		}
		p.repeat, err = s.openRepeat(ctx, checkpoint.State)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", id, err), s.Close())
		}
	}
	return s, nil
}

func (s *sink) Close() error { return s.store.Close() }

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.bufferBytes = s.buffer.Bytes()
	now := time.Now()
	var p *partition
	for i := range records {
		r := &records[i]
		if p == nil || p.Partition != r.From {
			p = s.partitions[r.From]
		}
		if err := s.put(ctx, p, r, now); err != nil {
			return err
		}
	}
	return s.writeDue(ctx)
}

func (s *sink) put(ctx context.Context, p *partition, r *connect.Record, now time.Time) error {
	if err := s.endRepeat(ctx, p, r.Offset); err != nil {
		return err
	}
	loss := s.checkLosses(&s.task.Task, r)
	// Only a setting that the user wrote accepts the loss of a tombstone's delete.
	isIgnored := p.repeat == nil && r.Value.Value == nil && s.onNull == "ignore"
	if isIgnored && !s.task.Config.Has("behavior.on.null.values") {
		loss = cmp.Or(loss, s.task.Losses.CheckIgnored(r))
	}
	if loss != nil {
		return connect.Stop(r, loss)
	}
	var fault error
	switch {
	case p.repeat != nil:
		fault = p.repeat.add(r)
	case r.Value.Value != nil || s.onNull == "write":
		fault = s.add(p, r, now)
	case s.onNull == "ignore" && s.reportsNull:
		fault = errors.New("it is a tombstone, and report.null.values.to.dlq is true")
	case s.onNull == "ignore":
		s.tombstones++
	default:
		fault = errors.New("it is a tombstone, and behavior.on.null.values is fail")
	}
	if fault != nil {
		return s.task.Reject(ctx, r, fault)
	}
	if s.bytes > s.bufferBytes || p.due != nil && p.due.intentBytes >= intentBytesMax {
		return s.makeRoom(ctx)
	}
	return nil
}

// add adds a record to an object. An error is the record's fault.
func (s *sink) add(p *partition, r *connect.Record, now time.Time) (err error) {
	at, err := s.layout.timeFor(r, now)
	if err != nil {
		return err
	}
	s.directory, err = s.layout.appendDirectory(s.directory[:0], r, at)
	if err != nil {
		return err
	}
	number, isOpen := p.directories[string(s.directory)]
	fits := isOpen && p.open.objects[number].group.fits(r)
	if p.open != nil && s.rotatesBefore(p, r, at, isOpen, fits) {
		p.rotate()
	}
	if p.open != nil && fits {
		err = s.addTo(p.open, number, r)
	} else {
		err = s.addGroup(p, r, at, now)
	}
	if err == nil && (p.open.records == s.flushSize || p.open.intentBytes >= intentBytesMax) {
		p.rotate()
	}
	return err
}

// rotatesBefore reports whether a record ends all open objects of its partition. isOpen is set if
// its directory has one, and fits if the record can join that.
func (s *sink) rotatesBefore(p *partition, r *connect.Record, at time.Time, isOpen, fits bool) bool {
	switch {
	case s.interval > 0 && r.Value.Value != nil && p.hasValues && (at.Sub(p.began) >= s.interval || s.rotatesOnDirectory && !isOpen):
		return true
	case isOpen:
		return !fits && s.rotatesOnSchema
	}
	return len(p.directories) == s.directoriesMax
}

func (s *sink) addTo(b *batch, number int, r *connect.Record) error {
	g := b.objects[number].group
	before, size := b.bytes, g.size()
	err := g.add(r)
	if err == nil {
		b.addOffset(r.Offset, number)
	}
	b.bytes += g.size() - size
	s.bytes += b.bytes - before
	return err
}

// newGroup returns objects that begin with a record. A tombstone has none for its value.
func (s *sink) newGroup(r *connect.Record, at time.Time) (g group, err error) {
	stem := s.layout.stem(s.directory, r, at)
	for i, f := range s.formats {
		if r.Value.Value != nil || f.Part != "" || f.Envelope != nil {
			g = append(g, newObject(stem+s.extensions[i], f))
			err = cmp.Or(err, checkKey(stem+s.extensions[i]), store.CheckKey(s.store, stem+s.extensions[i]))
		}
	}
	return g, cmp.Or(err, g.add(r))
}

// addGroup begins objects with a record.
func (s *sink) addGroup(p *partition, r *connect.Record, at, now time.Time) error {
	g, err := s.newGroup(r, at)
	if err != nil {
		return err
	}
	if p.open == nil {
		p.open = &batch{formats: s.formats, writer: s.writer}
		p.directories = map[string]int{}
		p.deadline = floor(now.In(s.zone), s.schedule).Add(s.schedule)
	}
	if !p.hasValues {
		p.began = at
		p.hasValues = r.Value.Value != nil
	}
	before := p.open.bytes
	number := p.open.addGroup(g)
	p.open.addOffset(r.Offset, number)
	p.open.bytes += g.size()
	p.directories[string(s.directory)] = number
	s.bytes += p.open.bytes - before
	return nil
}

// makeRoom writes the due batches, and the largest open ones until a quarter of the buffer is free.
func (s *sink) makeRoom(ctx context.Context) error {
	var holding []*partition
	bytes := 0
	for _, p := range s.partitions {
		if p.open != nil {
			holding = append(holding, p)
			bytes += p.open.bytes
		}
	}
	slices.SortFunc(holding, func(a, b *partition) int { return b.open.bytes - a.open.bytes })
	for ; bytes > s.bufferBytes/4*3; holding = holding[1:] {
		bytes -= holding[0].open.bytes
		holding[0].rotate()
	}
	return s.writeDue(ctx)
}

// Finish implements connect.Finisher.
func (s *sink) Finish(ctx context.Context) error {
	for _, p := range s.partitions {
		p.rotate()
	}
	return s.writeDue(ctx)
}

func (s *sink) Flush(ctx context.Context, c connect.Checkpoints) error {
	now := time.Now()
	for id, p := range s.partitions {
		if err := s.endRepeat(ctx, p, c[id].Next); err != nil {
			return err
		}
		if s.schedule > 0 && !now.Before(p.deadline) {
			p.rotate()
		}
	}
	if err := s.writeDue(ctx); err != nil {
		return err
	}
	held := 0
	for id, p := range s.partitions {
		checkpoint := c[id]
		checkpoint.State = ""
		if p.repeat != nil {
			checkpoint = s.task.Checkpoints[id]
		} else if p.open != nil {
			checkpoint.Next = p.open.first()
			held += p.open.records
		}
		c[id] = checkpoint
	}
	s.report("held", held, "record", " until the next rotation")
	s.report("written", s.written, "object", "")
	s.report("ignored", s.tombstones, "tombstone", "")
	s.report("renamed", s.renamed, "object", " got a suffix, since an older one has the name")
	return nil
}

func (s *sink) report(name string, count int, noun, rest string) {
	if count == 0 {
		s.task.Report(name, "")
		return
	}
	s.task.Report(name, text.Plural(count, noun)+rest)
}
