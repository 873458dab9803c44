package index

import (
	"errors"
	"slices"
	"strings"
)

// subjects has the state of each subject that has a message.
//
//	changes ─▶ recent ─ full ─▶ frozen ─ Saving ─▶ sorted files, which are merged
//
// The newest layer that has a subject counts. A state without messages hides those in older layers.
// The files are not needed after a restart: Open makes them again from the blocks.
type subjects struct {
	files *Files
	// count is the number of subjects with messages.
	count  int
	recent *table
	// frozen does not change any more, and waits to be written; nil: nothing does.
	frozen *table
	// sorted are the files, from the oldest on.
	sorted []*sortedFile
	// lastFile is the highest number of a file.
	lastFile uint64
	// garbage are the names of files that are not needed. listed is set once it has those of earlier
	// indexes.
	garbage []string
	listed  bool
}

func newSubjects(f *Files) *subjects { return &subjects{files: f, recent: newTable()} }

// otherPrefix begins the stored text of a subject that does not begin with the prefix.
const otherPrefix = "\xff"

// shorten returns the text that is stored for a subject.
func (t *subjects) shorten(subject string) string {
	if rest, ok := strings.CutPrefix(subject, t.files.Prefix); ok && !strings.HasPrefix(rest, otherPrefix) {
		return rest
	}
	return otherPrefix + subject
}

// expand returns the subject of a stored text.
func (t *subjects) expand(text string) string {
	if rest, ok := strings.CutPrefix(text, otherPrefix); ok {
		return rest
	}
	return t.files.Prefix + text
}

// get returns a subject's state, the zero value if it has no message.
func (t *subjects) get(subject string) (Subject, error) {
	text := t.shorten(subject)
	if s, ok := t.inMemory(text); ok {
		return s, nil
	}
	for _, f := range slices.Backward(t.sorted) {
		if s, ok, err := f.get(text); ok || err != nil {
			return s, err
		}
	}
	return Subject{}, nil
}

func (t *subjects) inMemory(text string) (Subject, bool) {
	s, ok := t.recent.get(text)
	if !ok && t.frozen != nil {
		return t.frozen.get(text)
	}
	return s, ok
}

// set replaces a subject's state. existed reports whether it had messages before.
func (t *subjects) set(subject string, s Subject, existed bool) {
	text := t.shorten(subject)
	if existed {
		t.count--
	}
	switch {
	case s.Count > 0:
		t.count++
		t.recent.set(text, s)
	case t.count == 0 && t.hasSpilled():
		t.clear()
	case t.olderMayHave(text):
		t.recent.set(text, s)
	default:
		t.recent.remove(text)
	}
}

func (t *subjects) hasSpilled() bool { return t.frozen != nil || len(t.sorted) > 0 }

// olderMayHave is false if no layer below recent has a text.
func (t *subjects) olderMayHave(text string) bool {
	if t.frozen != nil && t.frozen.find(text) != 0 {
		return true
	}
	return slices.ContainsFunc(t.sorted, func(f *sortedFile) bool { return f.names.mayHave(text) })
}

// clear removes all subjects.
func (t *subjects) clear() {
	t.closeFiles()
	for _, f := range t.sorted {
		t.garbage = append(t.garbage, f.name)
	}
	*t = subjects{files: t.files, recent: newTable(), lastFile: t.lastFile, garbage: t.garbage, listed: t.listed}
}

// each calls do for all subjects. do must not change them.
func (t *subjects) each(do func(subject string, s Subject)) error {
	visit := func(text string, s Subject) {
		if s.Count > 0 {
			do(t.expand(text), s)
		}
	}
	t.recent.each(visit)
	if t.frozen != nil {
		t.frozen.each(func(text string, s Subject) {
			if t.recent.find(text) == 0 {
				visit(text, s)
			}
		})
	}
	return mergeSorted(nil, t.sorted, func(text string, s Subject) error {
		if _, newer := t.inMemory(text); !newer {
			visit(text, s)
		}
		return nil
	})
}

// closeFiles closes the files that get has opened.
func (t *subjects) closeFiles() {
	for _, f := range t.sorted {
		f.lookups.close()
	}
}

// needsSpill reports whether files are to be written or removed. An index that has written one
// while it opened must look for those of its predecessor.
func (t *subjects) needsSpill() bool {
	return t.isFull() || t.frozen != nil || len(t.garbage) > 0 || len(t.sorted) > 0 && !t.listed
}

func (t *subjects) isFull() bool { return t.recent.bytes() > t.files.SubjectBytes }

// spill is the work on the files of subjects. It may run on another goroutine while they change.
type spill struct {
	files *Files
	// frozen, if there is one, and the newest files are merged into the file with this number.
	frozen *table
	merged []*sortedFile
	number uint64
	// oldest is set if there is no older file, in which a subject would have to be hidden.
	oldest  bool
	garbage []string
	// list is set if the files in the directory are to be listed.
	list bool

	written *sortedFile
	// found are the names of all files with subjects; nil: they were not listed.
	found []string
}

// beginSpill returns the work that is due. Its result goes to endSpill. There is one at a time.
//
// Each file has more than twice the subjects of the next one. So the number of files, and how often
// a subject is written, grow with the logarithm of the subjects.
func (t *subjects) beginSpill() *spill {
	if t.frozen == nil && t.isFull() {
		t.frozen = t.recent
		t.recent = newTable()
	}
	s := &spill{files: t.files, frozen: t.frozen, garbage: t.garbage, list: !t.listed || t.frozen != nil || len(t.garbage) > 0}
	t.garbage = nil
	if t.frozen == nil {
		return s
	}
	keep := len(t.sorted)
	for count := t.frozen.count; keep > 0 && t.sorted[keep-1].count <= 2*count; keep-- {
		count += t.sorted[keep-1].count
	}
	t.lastFile++
	s.number = t.lastFile
	s.merged = slices.Clone(t.sorted[keep:])
	s.oldest = keep == 0
	return s
}

// spillWhileOpening writes the subjects at once if they are too many. After a failure they stay in
// memory until the index is saved.
//
// It removes only files that it has merged, because a later index may be opening beside this one.
func (t *subjects) spillWhileOpening() {
	if t.frozen != nil || !t.isFull() {
		return
	}
	s := t.beginSpill()
	s.list = false
	_ = s.run() // Save tries again, and reports the error
	t.endSpill(s)
	if t.frozen != nil {
		return
	}
	for _, f := range s.merged {
		t.garbage = append(t.garbage, f.name)
	}
}

// run removes garbage, writes a file and lists the files.
func (s *spill) run() error {
	err := s.files.removeAll(s.garbage)
	if s.frozen != nil {
		var failed error
		s.written, failed = s.write()
		err = errors.Join(err, failed)
	}
	if !s.list {
		return err
	}
	names, failed := s.files.FS.List(s.files.Dir)
	if failed == nil {
		s.found = []string{}
	}
	for _, name := range names {
		if strings.HasPrefix(name, sortedPrefix) {
			s.found = append(s.found, name)
		}
	}
	return errors.Join(err, failed)
}

func (s *spill) write() (*sortedFile, error) {
	most := s.frozen.count
	for _, f := range s.merged {
		most += f.count
	}
	w, err := createSorted(s.files, s.number, most)
	if err != nil {
		return nil, err
	}
	return w.finish(mergeSorted(s.frozen, s.merged, func(text string, state Subject) error {
		if state.Count == 0 && s.oldest {
			return nil
		}
		return w.add(text, state)
	}))
}

// endSpill puts the new file in the place of those that it was made of. All other files that were
// found are garbage: the index is still in use, so no later one can have made them.
func (t *subjects) endSpill(s *spill) {
	if s.written != nil && s.frozen == t.frozen { // else all subjects were removed meanwhile
		t.closeFiles()
		t.sorted = append(t.sorted[:len(t.sorted)-len(s.merged)], s.written)
		t.frozen = nil
	}
	if !s.list {
		return
	}
	t.listed = s.found != nil
	t.garbage = slices.DeleteFunc(s.found, func(name string) bool {
		return slices.ContainsFunc(t.sorted, func(f *sortedFile) bool { return f.name == name })
	})
}
