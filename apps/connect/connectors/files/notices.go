package files

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// reportFiles writes what a scan has left unread, or will read again, to the log and the status.
func (m *matching) reportFiles() {
	some := func(names []string) string { return strings.Join(names[:min(len(names), 10)], ", ") }
	if len(m.unread) > 0 {
		m.Log.Warn("files that look like rotations are not read", "count", len(m.unread), "files", some(m.unread))
		m.Report(tablestatus.Lost, "files that look like rotations are not read, because of their names, their compression, "+
			"or a log that begins as before: "+some(m.unread))
	}
	if len(m.passed) > 0 {
		m.Log.Warn("a link may have moved past files, which are not read", "count", len(m.passed), "files", some(m.passed))
		m.Report(tablestatus.Lost, "a link may have moved past files, which are not read; set file to a pattern of its targets: "+some(m.passed))
	}
	if len(m.reread) > 0 {
		m.Log.Warn("a replaced file is read from its start, so records can repeat", "count", len(m.reread), "files", some(m.reread))
		m.Report("reread", "replaced files are read from their starts, so records can repeat; file.replaced decides: "+some(m.reread))
	}
	for name, e := range m.copies {
		if _, isKnown := m.knownCopies[name]; !isKnown {
			m.reportCopy(e.name, e.size)
		}
	}
	m.knownCopies = m.copies
}

func (s *source) reportCopy(name string, bytes int64) {
	s.Log.Info("a file is taken as a copy of another, so its first bytes are not read", "file", name, "bytes", bytes)
	s.Report("copy", fmt.Sprintf("%s is taken as a copy of another file, so its first %d bytes are not read", name, bytes))
}

// noteReplacement notes what may be missed or repeated if a new file has a known name.
func (m *matching) noteReplacement(e entry) error {
	if err := m.notePassedTargets(e); err != nil {
		return err
	}
	t := m.tracks[e.name]
	if _, isFound := m.found[t]; t == nil || isFound {
		return nil
	}
	if e.born != 0 && e.born < t.born { // it may have had the name before, as after a rollback
		m.reread = append(m.reread, e.name)
		return nil
	}
	if t.position.Byte == 0 {
		return nil
	}
	repeats, err := m.holds(e, t)
	if repeats {
		m.reread = append(m.reread, e.name)
	}
	return err
}

// notePassedTargets notes the files that a link may have had between its last known target and its
// present one. They are beside that one, and their names differ from its name only in digits.
func (m *matching) notePassedTargets(link entry) error {
	if info, err := os.Lstat(link.name); err != nil || info.Mode()&os.ModeSymlink == 0 {
		return nil
	}
	var seen int64
	known := []entry{link}
	for _, t := range m.tracks {
		if t.origin == link.name {
			seen = max(seen, t.modified)
			known = append(known, t.entry)
		}
	}
	target, err := filepath.EvalSymlinks(link.name)
	if err != nil || seen == 0 || checkPattern(m.Directories, target) != nil {
		return nil // reading it reports the cause
	}
	prefix, _ := filepath.Split(target)
	siblings := listing{}
	if err := siblings.addDirectory(prefix); err != nil {
		return err
	}
	for _, e := range siblings.byAge() {
		isUnknown := !m.isNamed(e.name) && !slices.ContainsFunc(known, e.isSameFile)
		if isUnknown && e.size > 0 && e.modified >= seen && withoutDigits(unpackedName(e.name)) == withoutDigits(target) {
			m.passed = append(m.passed, e.name)
		}
	}
	return nil
}

func withoutDigits(name string) string {
	return strings.Join(strings.FieldsFunc(name, func(c rune) bool { return '0' <= c && c <= '9' }), "")
}
