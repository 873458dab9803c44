package index

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// subjects has the state of each subject that has a message.
//
//	changes ─▶ recent ─ full ─▶ frozen ─ Saving ─▶ sorted files, which are merged
//
// The newest layer that has a subject counts. A state without messages hides those in older layers.
// The files are not needed after a restart: Open makes them again from the blocks.
type subjects struct {
	spills *spills
	// prefix is left out of the stored texts.
	prefix string
	// bytesMax is the size from which recent is written to a file.
	bytesMax int
	// count is the number of subjects with messages.
	count int
	// strays is how many of them do not match the prefix with a ">" after it.
	strays int
	recent *table
	// frozen does not change any more, and waits to be written; nil: nothing does.
	frozen *table
	// sorted are the files, from the oldest on.
	sorted []*sortedFile
}

// otherPrefix begins the stored text of a subject that does not begin with the prefix.
const otherPrefix = "\xff"

// shorten returns the text that is stored for a subject.
func (t *subjects) shorten(subject string) string {
	if rest, ok := strings.CutPrefix(subject, t.prefix); ok && !strings.HasPrefix(rest, otherPrefix) {
		return rest
	}
	return otherPrefix + subject
}

// expand returns the subject of a stored text.
func (t *subjects) expand(text string) string {
	if rest, ok := strings.CutPrefix(text, otherPrefix); ok {
		return rest
	}
	return t.prefix + text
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
	if s.Count > 0 && !existed && t.isStray(subject) {
		t.strays++
	} else if s.Count == 0 && existed && t.isStray(subject) {
		t.strays--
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

func (t *subjects) isStray(text string) bool {
	return t.prefix != "" && !subject.MatchesAny(text, []string{t.prefix + ">"})
}

// allMatch reports whether some filters certainly match all subjects, without reading them. That
// of a bucket's watcher does.
func (t *subjects) allMatch(filters []string) bool {
	return t.strays == 0 && slices.Contains(filters, t.prefix+">")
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
	t.spills.discard(t.sorted)
	*t = subjects{spills: t.spills, prefix: t.prefix, bytesMax: t.bytesMax, recent: newTable()}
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

func (t *subjects) isFull() bool { return t.recent.bytes() > t.bytesMax }

// tableBytes returns the memory of the states that are not in files.
func (t *subjects) tableBytes() int {
	if t.frozen == nil {
		return t.recent.bytes()
	}
	return t.recent.bytes() + t.frozen.bytes()
}

// filterBytes returns the memory that the files take.
func (t *subjects) filterBytes() (bytes int) {
	for _, f := range t.sorted {
		bytes += 8*len(f.names) + pageEntryBytes*len(f.pages)
	}
	return bytes
}
