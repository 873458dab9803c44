package files

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/troupe-broker/troupe/apps/connect/shared/headerless"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// writeBytes is the size at which lines are written before a flush.
const writeBytes = 4 << 20

// sink appends to a file. All partitions commit one state, which changes with each flush that has
// lines. The journal describes the lines that were written since that state.
type sink struct {
	*connect.SinkTask
	lines
	room    bounded.Buffer
	name    string
	journal *journal
	file    *os.File
	state   string
	// end is the file's length after the last write. It is 0 if all lines are flushed.
	end int64
	// isEnding is set before the last flush.
	isEnding bool
	// surplus is nil unless the file is ahead of its commits. hasDropped is set if it has had a record
	// since the last flush.
	surplus    *surplus
	hasDropped bool
}

// lines are those that are not written yet.
type lines struct {
	buffer  []byte
	lengths []uint32
	// writesStructText is set for struct.format=java, which writes Struct{id=1}.
	writesStructText bool
}

func (l *lines) add(ctx context.Context, t *connect.SinkTask, r *connect.Record) error {
	if loss := headerless.Check(&t.Task, r); loss != nil {
		return connect.Stop(r, loss)
	}
	start := len(l.buffer)
	switch value := r.Value.Value.(type) {
	case string:
		l.buffer = append(l.buffer, value...)
	case nil:
		if loss := t.Losses.CheckIgnored(r); loss != nil { // the line lacks the key
			return connect.Stop(r, loss)
		}
		l.buffer = append(l.buffer, "null"...)
	default:
		if raw, isBytes := value.([]byte); isBytes && (r.Value.Schema == nil || r.Value.Schema.Name != connect.DecimalName) {
			l.buffer = append(l.buffer, raw...)
			break
		}
		if l.writesStructText {
			l.buffer = convert.AppendSinkText(l.buffer, r.Value)
			break
		}
		longer, err := convert.AppendReadableJSON(l.buffer, r.Value)
		if err != nil {
			return t.Reject(ctx, r, err)
		}
		l.buffer = longer
	}
	l.buffer = append(l.buffer, '\n')
	l.lengths = append(l.lengths, uint32(len(l.buffer)-start))
	return nil
}

func (l *lines) reset() {
	l.buffer = l.buffer[:0]
	l.lengths = l.lengths[:0]
}

func openSink(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	empty := lines{writesStructText: t.Config.Text("struct.format") == "java"}
	s := &sink{SinkTask: t, lines: empty, name: t.Config.Text("file"),
		room: bounded.NewBuffer(ctx, writeBytes, false)}
	if s.name == "" {
		return &printer{lines: empty, task: t, out: os.Stdout}, nil
	}
	if err := s.open(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// open removes uncommitted lines, and commits a new state. A fenced task fails there, before it
// has written.
func (s *sink) open(ctx context.Context) (err error) {
	if err := checkSink(ctx, &s.Task); err != nil {
		return err
	}
	s.journal, err = lockJournal(ctx, s.Directories, s.name)
	if err != nil {
		return err
	}
	if err := s.journal.recover(s.SinkTask, s.name); err != nil {
		return err
	}
	if err := s.follow(); err != nil {
		return err
	}
	s.surplus, err = readSurplus(s.SinkTask, s.file)
	if err != nil {
		return err
	}
	if err := s.mark(s.Checkpoints); err != nil {
		return err
	}
	return s.Commit(ctx, s.Checkpoints)
}

// follow opens the file that has the name now.
func (s *sink) follow() error {
	if s.file != nil {
		open, openErr := s.file.Stat()
		named, namedErr := os.Stat(s.name)
		if openErr == nil && namedErr == nil && os.SameFile(open, named) {
			return nil
		}
		s.file.Close()
	}
	var err error
	s.file, _, err = openRegular(s.Directories, s.name, os.O_RDWR|os.O_APPEND|os.O_CREATE)
	if err != nil {
		return err
	}
	directory, err := os.Open(filepath.Dir(s.name))
	if err != nil {
		return err
	}
	defer directory.Close()
	return directory.Sync()
}

// mark gives all checkpoints a new state, with the file's identity and length.
func (s *sink) mark(c connect.Checkpoints) error {
	info, err := s.file.Stat()
	if err != nil {
		return err
	}
	if s.end > 0 && (isDeleted(info) || info.Size() < s.end) {
		return fmt.Errorf("%s was deleted or truncated during a write, which is repeated", s.name)
	}
	s.state = fmt.Sprintf("%d:%d:%.12s", inode(info), s.surplus.committedLength(info), rand.Text())
	s.end = 0
	for p, checkpoint := range c {
		checkpoint.State = s.state
		c[p] = checkpoint
	}
	return nil
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	for i := range records {
		start := len(s.buffer)
		if err := s.add(ctx, s.SinkTask, &records[i]); err != nil {
			return err
		}
		s.dropRepeated(&records[i], start)
	}
	if len(s.buffer) < s.room.Bytes() {
		return nil
	}
	return s.write()
}

func (s *sink) write() error {
	if len(s.buffer) == 0 {
		return nil
	}
	if s.end == 0 {
		if err := s.begin(); err != nil {
			return err
		}
	}
	info, err := s.file.Stat()
	if err != nil {
		return err
	}
	if info.Size() < s.end {
		return fmt.Errorf("%s was truncated during a write, which is repeated", s.name)
	}
	if err := s.journal.append(s.state, info, &s.lines, s.end == 0); err != nil {
		return err
	}
	s.end = info.Size() + int64(len(s.buffer))
	_, err = s.file.Write(s.buffer)
	s.reset()
	return err
}

// begin prepares the first write after a flush. It ends a line that another program has left open.
func (s *sink) begin() error {
	if err := s.follow(); err != nil {
		return err
	}
	info, err := s.file.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	var last [1]byte
	if n, _ := s.file.ReadAt(last[:], info.Size()-1); n == 1 && last[0] != '\n' {
		if _, err := s.file.WriteString("\n"); err != nil {
			return err
		}
	}
	return nil
}

// Finish implements connect.Finisher.
func (s *sink) Finish(context.Context) error {
	s.isEnding = true
	return nil
}

// Flush clears the journal if all lines are committed. No flush follows the last one, so that
// commits its lines itself.
func (s *sink) Flush(ctx context.Context, c connect.Checkpoints) error {
	if err := s.write(); err != nil {
		return err
	}
	if hasDropped := s.settleSurplus(); s.end == 0 && !hasDropped {
		// An idle sink needs no buffer, and releases a rotated file.
		s.lines = lines{writesStructText: s.writesStructText}
		return errors.Join(s.journal.clear(), s.follow())
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	if err := s.mark(c); err != nil || !s.isEnding {
		return err
	}
	if err := s.Commit(ctx, c); err != nil {
		return err
	}
	return s.journal.clear()
}

func (s *sink) Close() (err error) {
	if s.file != nil {
		err = s.file.Close()
	}
	if s.journal != nil {
		err = errors.Join(err, s.journal.file.Close())
	}
	return err
}
