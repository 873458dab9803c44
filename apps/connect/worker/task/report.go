package task

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Limits of a status, which is one record.
const (
	errorBytesMax  = 4000
	detailBytesMax = 1000
	// detailsMax limits the details without a severity. The others always have room.
	detailsMax = 32
)

// keptDetailsMax limits the details that wait in memory for room in the status.
const keptDetailsMax = 4096

// unlistedDetails counts the details for which a status has no room.
const unlistedDetails = "unlisted details"

// blockedTime is how long a write of a sink takes before the status shows it.
const blockedTime = 10 * time.Second

// report is the status of a task, which several goroutines change.
type report struct {
	changed func()

	mu     sync.Mutex
	status state.Status
	synced syncedTables
	topics map[string]bool
	// read has the places of a sink's last flush, before the sink has lowered them.
	read connect.Checkpoints
}

func (r *report) update(change func(*state.Status)) {
	r.mu.Lock()
	before := r.status
	change(&r.status)
	r.synced.noteHalt(&r.status)
	isNews := r.status.State != before.State || r.status.IsFinished != before.IsFinished
	r.mu.Unlock()
	if isNews {
		r.changed()
	}
}

func (r *report) snapshot() state.Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.status
	s.Details = listDetails(s.Details)
	if tables := r.synced.details(); len(tables) > 0 {
		others := s.Details
		s.Details = maps.Clone(tables)
		maps.Copy(s.Details, others)
	}
	return s
}

// listDetails returns the details that fit into a status. A sink can have one for each of its
// tables, so these come last.
func listDetails(all map[string]string) map[string]string {
	listed := maps.Clone(all)
	var others, ofTables []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(name, tablestatus.Prefix) {
			ofTables = append(ofTables, name)
		} else if tablestatus.SeverityOf(name) == tablestatus.Note {
			others = append(others, name)
		}
	}
	notes := append(others, ofTables...)
	if len(notes) <= detailsMax {
		return listed
	}
	for _, name := range notes[detailsMax:] {
		delete(listed, name)
	}
	listed[unlistedDetails] = text.Count(len(notes)-detailsMax) + ", none of which is a loss"
	return listed
}

func (r *report) setState(to string) { r.update(func(s *state.Status) { s.State = to }) }

func (r *report) setError(message string) {
	r.update(func(s *state.Status) {
		s.Error = text.Clip(message, errorBytesMax)
		s.ErrorTime = time.Now().UnixMilli()
	})
}

func (r *report) fail(message string) {
	r.setError(message)
	r.update(func(s *state.Status) {
		s.State = state.Failed
		s.Failures++
	})
}

func (r *report) setRead(read connect.Checkpoints) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read = read
}

func (r *report) readUpTo(p connect.Partition) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.read[p].Next
}

func (r *report) setDetail(name, value string) {
	r.update(func(s *state.Status) {
		if s.Details == nil {
			s.Details = map[string]string{}
		}
		delete(s.Details, name)
		isTable := r.synced.setDetail(name, value)
		hasRoom := len(s.Details) < keptDetailsMax || tablestatus.SeverityOf(name) != tablestatus.Note
		if !isTable && value != "" && hasRoom {
			s.Details[name] = text.Clip(value, detailBytesMax)
		}
	})
}

// watchStep shows a detail from blockedTime on, until its result is called. work is as in
// [connect.SinkTask.BeginStep].
func (r *report) watchStep(work string) (end func()) {
	name, fact := tablestatus.BlockedWrite, "a write has not ended"
	if work != "" {
		name, fact = tablestatus.Busy, "it has been "+work
	}
	began, shown := time.Now(), make(chan struct{})
	timer := time.AfterFunc(blockedTime, func() {
		r.setDetail(name, fact+" since "+began.UTC().Format(time.RFC3339))
		close(shown)
	})
	return func() {
		if !timer.Stop() {
			<-shown
			r.setDetail(name, "")
		}
	}
}

// callWatch times the steps of a sink's calls.
type callWatch struct {
	report *report
	// endStep is nil between two calls.
	endStep func()
}

func (w *callWatch) beginCall() (end func()) {
	w.endStep = w.report.watchStep("")
	return func() {
		w.endStep()
		w.endStep = nil
	}
}

func (w *callWatch) beginStep(work string) {
	if w.endStep != nil {
		w.endStep()
		w.endStep = w.report.watchStep(work)
	}
}

// count adds records that are committed.
func (r *report) count(records, skipped int) {
	r.update(func(s *state.Status) {
		s.Records += int64(records)
		s.Skipped += int64(skipped)
	})
}

// keepLosses takes over what an earlier task has skipped or lost, so that a restart hides neither.
// An operator clears the detail "lost" by a stop. A paused task also keeps its synced tables.
func (r *report) keepLosses(earlier state.Status, target string) {
	if lost := earlier.Details[tablestatus.Lost]; lost != "" && target != state.Stopped {
		r.setDetail(tablestatus.Lost, lost)
	}
	if target == state.Paused {
		r.update(func(*state.Status) {
			r.synced = syncedTables{}
			r.synced.reported.Add(earlier.Details)
		})
	}
	if earlier.Skipped == 0 {
		return
	}
	r.update(func(s *state.Status) {
		s.Skipped = earlier.Skipped
		s.Error = earlier.Error
		s.ErrorTime = earlier.ErrorTime
	})
}

func (r *report) useTopic(topic string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.topics == nil {
		r.topics = map[string]bool{}
	}
	r.topics[topic] = true
}

func (r *report) takeTopics() map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := r.topics
	r.topics = nil
	return taken
}
