package recordfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

const (
	// The first records show the partitioner. A pipe that pauses for samplePatience ends that sample.
	sampleRecords  = 1000
	sampleBytes    = 16 << 20
	samplePatience = time.Second
)

// Origin is where a record comes from: a file, or the standard input if File is empty, and the
// line, 0 for the whole input.
type Origin struct {
	File string
	Line int
}

func (o Origin) String() string {
	where := cmp.Or(o.File, "the standard input")
	if o.Line == 0 {
		return where
	}
	return fmt.Sprintf("line %d of %s", o.Line, where)
}

// entry is a record, or the error in its place. The error after the last one is io.EOF.
type entry struct {
	record *kgo.Record
	from   Origin
	err    error
	// object is valid until the next entry is read.
	object []byte
}

// Import turns files into the records for a topic, with their order and their partitions. Its
// fields are the flags of "troupe produce --json", which errors refer to.
type Import struct {
	Parser Parser
	Target Target
	// Partitioner is empty to follow the target or the file. Run sets it before the first record.
	Partitioner string
	// KeepPartitions is set if each record goes to the partition that it names, and IsToOnePartition
	// if the caller chooses one for all.
	KeepPartitions, IsToOnePartition bool
	OrderByTime, AnyOrder            bool
	// Note gets what the user should know about the placement of keys.
	Note func(string)

	routing  *routing
	order    keyOrder
	offsets  offsetOrder
	isChosen bool
	// hasMoved and hasRevived are set after their notes.
	hasMoved, hasRevived bool
}

// Run calls send for each record of the files, or of in if there are none, until that returns
// false. A record has a partition only if partitioner.Choose has set it. An error is about the
// returned origin.
func (im *Import) Run(ctx context.Context, in io.Reader, files []string, send func(*kgo.Record, Origin) bool) (
	Origin, error) {
	if im.KeepPartitions {
		im.Parser.Partitions = im.Target.Partitions
	}
	source := &fileReader{parser: &im.Parser, files: files, in: in}
	next := func() entry { return source.next(ctx) }
	if im.OrderByTime {
		sorted, failed := sortByTime(next)
		defer sorted.close()
		if failed.err != nil {
			return failed.from, failed.err
		}
		next = func() entry { return sorted.next(ctx, &im.Parser) }
	}
	sample, next := takeSample(next)
	im.routing = newRouting(im.Target)
	im.routing.choose(recordsOf(sample))
	im.isChosen = im.isChosenByFlags()
	if from, err := im.checkSample(sample); err != nil {
		return from, err
	}
	switch {
	case im.isChosen:
	case im.routing.followsTarget:
		im.Note("keys are placed with " + im.routing.partitioner + ", as in " + im.Target.Name)
	case im.routing.partitioner != usualPartitioner:
		im.Note("keys are placed with " + im.routing.partitioner + ", as in the file")
	}
	im.Partitioner = cmp.Or(im.Partitioner, im.routing.partitioner)
	for {
		var e entry
		if len(sample) > 0 {
			e, sample = sample[0], sample[1:]
		} else {
			e = next()
		}
		if errors.Is(e.err, io.EOF) {
			return Origin{}, nil
		}
		if e.err == nil {
			e.err = im.place(e.record)
		}
		if e.err != nil || !send(e.record, e.from) {
			return e.from, e.err
		}
	}
}

func (im *Import) isChosenByFlags() bool {
	return im.Partitioner != "" || im.KeepPartitions || im.IsToOnePartition
}

func (im *Import) checksOrder() bool { return !im.AnyOrder && !im.OrderByTime }

// checkSample stops an import before its first record if the file's order or layout does not fit.
func (im *Import) checkSample(sample []entry) (Origin, error) {
	// The unread part of a reversed file can have an older record of any key.
	order := offsetOrder{isByPartition: sample[len(sample)-1].err == nil}
	for _, e := range sample {
		if e.err != nil {
			break
		}
		if err := order.observe(e.record); err != nil && im.checksOrder() {
			return e.from, err
		}
		if err := im.checkPlacement(e.record); err != nil {
			return e.from, err
		}
	}
	return Origin{}, nil
}

// place checks a record, and replaces the file's topic and partition with those to write to.
func (im *Import) place(r *kgo.Record) error {
	im.routing.observe(r)
	if im.checksOrder() {
		err := im.offsets.observe(r)
		if err == nil && !im.KeepPartitions {
			err = im.order.observe(r, len(im.routing.fitting) > 0)
		}
		if err != nil {
			return err
		}
	}
	if err := im.checkPlacement(r); err != nil {
		return err
	}
	if !im.isChosen && !im.hasMoved && !im.routing.followsTarget {
		if doubt := im.routing.doubt(r); doubt != "" {
			im.hasMoved = true
			im.Note(doubt)
		}
	}
	if im.KeepPartitions || (!im.isChosen && im.routing.keeps(r)) {
		partitioner.Choose(r, r.Partition)
	}
	if r.Topic != im.Target.Name && deadletter.Revive(r, im.Target.Name) && !im.hasRevived {
		im.hasRevived = true
		im.Note("dead letters of " + im.Target.Name + " are written without the headers of their failure")
	}
	r.Topic = im.Target.Name
	r.Offset = 0
	return nil
}

// checkPlacement refuses a key that could get a second partition in a compacted topic.
func (im *Import) checkPlacement(r *kgo.Record) error {
	if im.isChosen || !im.Target.IsCompacted || (r.Topic != im.Target.Name && !im.routing.isGuess) {
		return nil
	}
	if doubt := im.routing.doubt(r); doubt != "" {
		return errors.New(doubt)
	}
	return nil
}

// takeSample returns the first entries, and a function for the others. It leaves a read running if
// the input pauses, and that function waits for it.
func takeSample(next func() entry) (sample []entry, rest func() entry) {
	read := make(chan entry, 1)
	for size := 0; len(sample) < sampleRecords && size < sampleBytes; {
		go func() { read <- next() }()
		var pause <-chan time.Time
		if len(sample) > 0 {
			pause = time.After(samplePatience)
		}
		select {
		case e := <-read:
			sample = append(sample, e)
			size += len(e.object)
			if e.err != nil {
				return sample, next
			}
		case <-pause:
			isRunning := true
			return sample, func() entry {
				if isRunning {
					isRunning = false
					return <-read
				}
				return next()
			}
		}
	}
	return sample, next
}

func recordsOf(entries []entry) (records []*kgo.Record) {
	for _, e := range entries {
		if e.err == nil {
			records = append(records, e.record)
		}
	}
	return records
}

// fileReader parses files one after the other, or its input if it has none.
type fileReader struct {
	parser *Parser
	files  []string
	in     io.Reader

	file    *os.File
	name    string
	objects *Scanner
}

func (r *fileReader) next(ctx context.Context) (e entry) {
	for {
		if r.objects == nil && len(r.files) > 0 {
			r.name = r.files[0]
			r.files = r.files[1:]
			r.file, e.err = os.Open(r.name)
			if e.err != nil {
				return entry{from: Origin{File: r.name}, err: e.err}
			}
			r.in = r.file
		}
		if r.objects == nil {
			r.objects = NewScanner(r.in)
		}
		e.from.File = r.name
		e.object, e.from.Line, e.err = r.objects.Next()
		if e.err == nil {
			e.record, e.err = r.parser.Parse(ctx, e.object)
			return e
		}
		if r.file != nil {
			r.file.Close()
		}
		if !errors.Is(e.err, io.EOF) || len(r.files) == 0 {
			return e
		}
		r.objects = nil
	}
}
