package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/shared/tabular"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// scanInterval is the least time between two scans.
	scanInterval = 100 * time.Millisecond
	// rotationGrace is how long the writer of a rotated file has to finish a line, unless it has
	// begun the next file.
	rotationGrace = 5 * time.Second
	// openFilesMax bounds the files that stay open at their end, for idleTime after their last change.
	openFilesMax = 64
	idleTime     = time.Minute
)

// source alternates between a scan of the files, and reading what the scan has found.
type source struct {
	*connect.Task
	pattern, topic string
	options        tabular.Options
	stopsAtEnd     bool
	finishAfter    time.Duration

	// tracks are by their present names.
	tracks map[string]*track
	// since is the time of the connector's first scan, in nanoseconds since 1970, or 0 before it.
	// awaitsFile is set while an offset for the pattern has it.
	since      int64
	awaitsFile bool
	// isScanned is set if a file with an unchanged size and time need not be checked.
	isScanned bool
	// knownCopies has the files that were last left unread as copies.
	knownCopies listing
	deleted     []deletedFile
	// changes has the offsets that the last scan has changed.
	changes  []connect.Offset
	queue    []turn
	nextScan time.Time
}

// turn is a file that has something to read.
type turn struct {
	*track
	isFinished bool
}

func openSource(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
	c := t.Config
	options, err := tabular.NewOptions(tabular.Format(c.Text("format")), &t.Task)
	if err := errors.Join(err, checkPattern(t.Directories, c.Text("file"))); err != nil {
		return nil, err
	}
	s := &source{Task: &t.Task, pattern: c.Text("file"), topic: c.Text("topic"), options: options, stopsAtEnd: c.Bool("stop.at.end"),
		finishAfter: c.Duration("finish.idle.ms"), tracks: map[string]*track{}}
	var earlier []*track
	for _, o := range t.Offsets {
		s.since = max(s.since, sinceIn(o.Position))
		switch loaded := loadTrack(o); {
		case o.Position == nil:
		case o.Position["awaited"] == true && loaded.name != s.pattern:
			s.changes = append(s.changes, connect.Offset{Partition: o.Partition})
		case o.Position["awaited"] == true:
			s.awaitsFile = true
		case s.isNamed(loaded.origin):
			s.tracks[loaded.name] = loaded
		default:
			earlier = append(earlier, loaded)
		}
	}
	return s, s.adoptRespelled(earlier)
}

func (s *source) Poll(ctx context.Context) (connect.Batch, error) {
	for {
		for len(s.queue) > 0 && len(s.changes) == 0 {
			batch, err := s.read(s.queue[0])
			if err != nil || batch.Offsets != nil {
				return batch, err
			}
		}
		if changes := s.changes; len(changes) > 0 {
			s.changes = nil
			return connect.Batch{Offsets: changes}, nil
		}
		if !delay.For(ctx, time.Until(s.nextScan)) {
			return connect.Batch{}, ctx.Err()
		}
		start := time.Now()
		isStable, err := s.scan()
		if err != nil {
			return connect.Batch{}, err
		}
		if isStable {
			s.plan()
		}
		if s.stopsAtEnd && isStable && len(s.queue)+len(s.changes) == 0 {
			return connect.Batch{}, s.end()
		}
		s.nextScan = time.Now().Add(min(max(scanInterval, 20*time.Since(start)), 10*time.Second))
	}
}

func (s *source) end() error {
	if len(s.tracks) == 0 {
		return fmt.Errorf("there is no file %s", s.pattern)
	}
	return io.EOF
}

// plan fills the queue.
func (s *source) plan() {
	waiting, open := "there is no file "+s.pattern+" yet", 0
	var holding *track
	for _, t := range s.tracks {
		if t.isMissing {
			continue
		}
		waiting = ""
		switch isFinished := s.isFinished(t); {
		case !t.isDrained || !t.isComplete && isFinished:
			s.queue = append(s.queue, turn{t, isFinished})
		case !t.isComplete && t.idle() > rotationGrace && (holding == nil || t.name < holding.name):
			holding = t
		}
		if t.file != nil && t.isDrained && !t.isDetached {
			open++
			if open > openFilesMax || t.idle() > idleTime {
				t.close()
			}
		}
	}
	if holding != nil {
		waiting = "the last record of " + holding.name + " is unfinished: end its line, or set finish.idle.ms"
	}
	s.Report("waiting", waiting)
	slices.SortFunc(s.queue, compareTurns)
}

func (t *track) idle() time.Duration { return time.Since(time.Unix(0, t.modified)) }

// isFinished reports whether the end of a file also ends its last record.
func (s *source) isFinished(t *track) bool {
	if s.stopsAtEnd || isPacked(t.name) || s.finishAfter > 0 && t.idle() > s.finishAfter {
		return true
	}
	next := s.tracks[t.origin]
	return t.isRotated() && (t.idle() > rotationGrace || next != nil && !next.isMissing && next.size > 0)
}

// read returns the next batch of the first file in the queue, and ends its turn at its end. If the
// file is no longer what the scan has seen, the queue is dropped for another scan.
func (s *source) read(t turn) (connect.Batch, error) {
	var batch connect.Batch
	before, err := s.prepare(t.track)
	if err == nil {
		t.reader.IsGrowing = !t.isFinished
		err = s.readBatch(t.track, before, &batch)
	}
	if errors.Is(err, errReplaced) || errors.Is(err, fs.ErrNotExist) {
		t.reader = nil
		s.queue = nil
		s.isScanned = false
		return connect.Batch{}, nil
	}
	if err != nil {
		return connect.Batch{}, err
	}
	// The size bounds a turn, so that a fast writer leaves other files theirs.
	if t.isDrained || !t.isFinished && t.position.Byte > t.size {
		s.queue = s.queue[1:]
	}
	if t.isDrained && !t.isDetached && (isPacked(t.name) || len(s.queue) > openFilesMax) {
		t.close()
	}
	batch.Offsets = []connect.Offset{s.offsetOf(t.track)}
	return batch, nil
}

var errReplaced = errors.New("the file was replaced")

// prepare opens a reader. It returns a fingerprint that the file must still have after the reading.
func (s *source) prepare(t *track) (before fingerprint, err error) {
	if t.file == nil {
		file, info, err := openRegular(s.Directories, t.name, os.O_RDONLY)
		if err != nil {
			return before, err
		}
		if !t.isSameFile(entryOf(t.name, info)) {
			file.Close()
			return before, errReplaced
		}
		t.file = file
	}
	before = t.print
	if t.position.Byte == 0 && !isPacked(t.name) {
		t.reader = nil
		before, err = takeFingerprint(t.file, false, min(t.size, markBytes))
		if err == io.EOF {
			err = errReplaced
		}
	}
	if err == nil && t.reader == nil {
		in, err := content(t.file, isPacked(t.name))
		if err != nil {
			return before, fmt.Errorf("%s is no whole gzip, bzip2 or zstd file: %v", t.name, err)
		}
		t.reader = tabular.NewReader(in, t.name, s.options, t.position)
	}
	return before, err
}

// readBatch advances the track only if the file was not truncated during the reading.
func (s *source) readBatch(t *track, before fingerprint, batch *connect.Batch) error {
	readErr := t.reader.Append(batch, s.topic)
	position, packed := t.reader.Position(), isPacked(t.name)
	after, err := takeFingerprint(t.file, packed, position.Byte)
	whole := t.digest
	if err == nil && !packed {
		whole, err = whole.extend(t.file, position.Byte)
	}
	isSame := err == nil
	if isSame && !packed {
		isSame, err = before.matches(t.file, false)
	}
	switch {
	case err != nil && err != io.EOF:
		return err
	case !isSame && !packed:
		return errReplaced
	case readErr != nil && readErr != io.EOF:
		return readErr
	}
	t.position = position
	t.print = after
	t.digest = whole
	t.isDrained = readErr == io.EOF
	t.isComplete = t.isDrained && (!t.reader.IsGrowing || !t.reader.IsHolding())
	if t.isDrained && t.reader.IsHolding() { // its writer may take an unfinished record back
		t.reader = nil
	}
	return nil
}

func (s *source) Close() error {
	for _, t := range s.tracks {
		t.close()
	}
	for _, d := range s.deleted {
		d.file.Close()
	}
	return nil
}
