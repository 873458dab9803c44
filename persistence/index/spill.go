package index

import (
	"errors"
	"slices"
	"strings"
)

// spills moves an index's tables to sorted files: that of the subjects, and those of the message
// IDs. It also removes the files that none of them needs.
type spills struct {
	files *Files
	sets  []*subjects
	// lastFile is the highest number of a file.
	lastFile uint64
	// garbage are the names of files that are not needed. listed is set once it has those of earlier
	// indexes.
	garbage []string
	listed  bool
}

// newSet returns an empty set whose texts mostly begin with a prefix.
func (d *spills) newSet(prefix string, bytesMax int) *subjects {
	t := &subjects{spills: d, prefix: prefix, bytesMax: bytesMax, recent: newTable()}
	d.sets = append(d.sets, t)
	return t
}

func (d *spills) discard(files []*sortedFile) {
	for _, f := range files {
		d.garbage = append(d.garbage, f.name)
	}
}

// isDue reports whether files are to be written or removed. An index that has written one while it
// opened must look for those of its predecessor.
func (d *spills) isDue() bool {
	return len(d.garbage) > 0 || slices.ContainsFunc(d.sets, func(t *subjects) bool {
		return t.isFull() || t.frozen != nil || (len(t.sorted) > 0 && !d.listed)
	})
}

// spill is the work on the sorted files. It may run on another goroutine while the sets change.
type spill struct {
	files   *Files
	merges  []*fileMerge
	garbage []string
	// list is set if the files in the directory are to be listed.
	list bool
	// found are the names of all sorted files; nil: they were not listed.
	found []string
}

// fileMerge writes a set's frozen table and its newest files into the file with this number.
type fileMerge struct {
	set    *subjects
	frozen *table
	merged []*sortedFile
	number uint64
	// oldest is set if there is no older file, in which a subject would have to be hidden.
	oldest  bool
	written *sortedFile
}

// begin returns the work that is due. Its result goes to end. There is one at a time.
func (d *spills) begin() *spill {
	s := &spill{files: d.files, garbage: d.garbage}
	d.garbage = nil
	for _, t := range d.sets {
		if t.frozen == nil && t.isFull() {
			t.frozen = t.recent
			t.recent = newTable()
		}
		if t.frozen != nil {
			d.lastFile++
			s.merges = append(s.merges, planMerge(t, d.lastFile))
		}
	}
	s.list = !d.listed || len(s.merges) > 0 || len(s.garbage) > 0
	return s
}

// planMerge leaves each file with more than twice the subjects of the next one. So the number of
// files, and how often a subject is written, grow with the logarithm of the subjects.
func planMerge(t *subjects, number uint64) *fileMerge {
	keep := len(t.sorted)
	for count := t.frozen.count; keep > 0 && t.sorted[keep-1].count <= 2*count; keep-- {
		count += t.sorted[keep-1].count
	}
	return &fileMerge{set: t, frozen: t.frozen, merged: slices.Clone(t.sorted[keep:]), number: number,
		oldest: keep == 0}
}

// spillWhileOpening writes the subjects at once if they are too many. After a failure they stay in
// memory until the index is saved.
//
// It removes only files that it has merged, because a later index may be opening beside this one.
func (t *subjects) spillWhileOpening() {
	if t.frozen != nil || !t.isFull() {
		return
	}
	s := t.spills.begin()
	s.list = false
	_ = s.run() // Save tries again, and reports the error
	t.spills.end(s)
	if t.frozen == nil {
		t.spills.discard(s.merges[0].merged)
	}
}

// run removes garbage, writes files and lists them.
func (s *spill) run() error {
	err := s.files.removeAll(s.garbage)
	for _, m := range s.merges {
		var failed error
		m.written, failed = m.write(s.files)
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

func (m *fileMerge) write(files *Files) (*sortedFile, error) {
	most := m.frozen.count
	for _, f := range m.merged {
		most += f.count
	}
	w, err := createSorted(files, m.number, most)
	if err != nil {
		return nil, err
	}
	return w.finish(mergeSorted(m.frozen, m.merged, func(text string, state Subject) error {
		if state.Count == 0 && m.oldest {
			return nil
		}
		return w.add(text, state)
	}))
}

// end puts the new files in the place of those that they were made of. All other files that were
// found are garbage: the index is still in use, so no later one can have made them.
func (d *spills) end(s *spill) {
	for _, m := range s.merges {
		if t := m.set; m.written != nil && m.frozen == t.frozen { // else the set was cleared meanwhile
			t.closeFiles()
			t.sorted = append(t.sorted[:len(t.sorted)-len(m.merged)], m.written)
			t.frozen = nil
		}
	}
	if !s.list {
		return
	}
	d.listed = s.found != nil
	d.garbage = s.found
	for _, t := range d.sets {
		for _, f := range t.sorted {
			d.garbage = slices.DeleteFunc(d.garbage, func(name string) bool { return name == f.name })
		}
	}
}
