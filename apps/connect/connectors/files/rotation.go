package files

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// copySlack is how much older a copy can be than the last line that was read from its original.
const copySlack = time.Minute

// matching assigns files to tracks. It changes no track before all of it has succeeded.
type matching struct {
	*source
	files listing
	// names are those of the files, sorted.
	names []string
	// sorted has the files by age, and byInode the names of each.
	sorted  []entry
	byInode map[uint64][]entry
	found   map[*track]entry
	// taken has the names that belong to a track, also as further links to its file.
	taken map[string]bool
	added []*track
	// unread has the names of files that look like missed rotations, and get no track.
	unread []string
	// passed has those that a link may have moved past, and reread those that repeat known bytes.
	passed, reread []string
	// copies has the files that get no track, since another file has their content.
	copies listing
}

// reconcile finds the file of each track, and begins tracks for new files. It returns false, and
// changes nothing, if files were renamed or truncated meanwhile.
func (s *source) reconcile(directories map[string]bool) (isStable bool, err error) {
	m := matching{source: s, byInode: map[uint64][]entry{}, found: map[*track]entry{}, taken: map[string]bool{}, copies: listing{}}
	m.files, err = s.list(directories)
	if err != nil {
		return false, err
	}
	m.names = slices.Sorted(maps.Keys(m.files))
	m.sorted = m.files.byAge()
	for _, e := range m.sorted {
		m.byInode[e.inode] = append(m.byInode[e.inode], e)
	}
	for _, step := range []func() error{m.findTracks, m.addNewFiles} {
		if err := step(); err != nil {
			return false, ignoreReplaced(err)
		}
	}
	again, err := s.list(directories)
	if err != nil || m.hasMoved(again) {
		return false, err
	}
	m.apply()
	s.isScanned = true
	return true, nil
}

// hasMoved reports whether a second listing makes the result doubtful. A listing is not atomic, so
// a file can be absent from one only because it is being renamed.
func (m *matching) hasMoved(again listing) bool {
	for name, e := range m.files {
		now, exists := again[name]
		if (m.taken[name] || m.isNamed(name)) && (!exists || !now.isSameFile(e) || now.size < e.size) {
			return true
		}
	}
	maps.DeleteFunc(again, func(name string, e entry) bool { return m.files[name].inode == e.inode })
	for _, t := range m.tracks {
		if _, isFound := m.found[t]; isFound || t.isMissing {
			continue
		}
		for name, e := range again {
			if e.inode == t.inode || isRotationOf(name, t.origin, true) {
				return true
			}
		}
	}
	return false
}

func (m *matching) take(e entry) {
	m.taken[e.name] = true
	for _, link := range m.byInode[e.inode] {
		if e.inode != 0 && link.isSameFile(e) && link.size == e.size && link.modified == e.modified {
			m.taken[link.name] = true
		}
	}
}

// findTracks tries the surest evidence first, since several files can begin with the same bytes.
func (m *matching) findTracks() error {
	tracks := slices.SortedFunc(maps.Values(m.tracks), func(a, b *track) int { return compareAge(a.entry, b.entry) })
	for _, candidates := range []func(*track) []entry{m.unmoved, m.renamed, m.copied} {
		for _, t := range tracks {
			if _, isFound := m.found[t]; isFound {
				continue
			}
			for _, e := range candidates(t) {
				if m.taken[e.name] {
					continue
				}
				isSame, err := m.continues(e, t)
				if err != nil {
					return err
				}
				if isSame {
					m.found[t] = e
					m.take(e)
					break
				}
			}
		}
	}
	return nil
}

func (m *matching) unmoved(t *track) []entry {
	e, exists := m.files[t.name]
	mayBeNew := t.isMissing && !e.isSurely(t.entry) && e.modified != t.modified
	if exists && (t.isUnbound || e.isSameFile(t.entry) && !mayBeNew) {
		return []entry{e}
	}
	return nil
}

// renamed returns the files with the track's inode. The number alone proves nothing, as it is used
// again after a deletion.
func (m *matching) renamed(t *track) []entry {
	if t.isMissing || t.inode == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.byInode[t.inode]), func(e entry) bool {
		isProven := t.position.Byte > 0 && (e.isSurely(t.entry) || t.file != nil)
		return !e.isSameFile(t.entry) || !isProven && !isRotationOf(e.name, t.origin, true)
	})
}

// copied returns the files that can have the track's content under another inode.
func (m *matching) copied(t *track) (candidates []entry) {
	if t.isUnbound || t.position.Byte == 0 {
		return nil
	}
	if !t.isMissing {
		stem := strings.TrimSuffix(t.origin, filepath.Ext(t.origin))
		first, _ := slices.BinarySearch(m.names, stem)
		for i := first; i < len(m.names) && strings.HasPrefix(m.names[i], stem); i++ {
			e := m.files[m.names[i]]
			if m.isNamedAsCopy(e, t) && e.name != t.name && e.modified >= t.modified-int64(copySlack) {
				candidates = append(candidates, e)
			}
		}
		slices.SortFunc(candidates, compareAge)
	}
	if e, exists := m.files[t.name]; exists && m.options.ContinuesReplaced {
		candidates = append(candidates, e)
	}
	return candidates
}

// isNamedAsCopy reports whether a rotation can have given a track's content the name of a file. If
// the pattern matches a-2.csv, that is a file of its own, unless a.csv was truncated or renamed.
func (m *matching) isNamedAsCopy(e entry, t *track) bool {
	original, exists := m.files[t.name]
	allowsInfix := !m.isNamed(e.name) || isPacked(e.name) || e.isSurely(t.entry) || exists && original.isSameFile(t.entry)
	return unpackedName(e.name) == t.name || e.name == t.origin+".old" || isRotationOf(e.name, t.origin, allowsInfix)
}

// continues reports whether a track goes on in a file. It binds an operator's position to the file.
func (m *matching) continues(e entry, t *track) (bool, error) {
	if t.isUnbound {
		return m.inspect(e, func(file *os.File) (_ bool, err error) {
			t.print, err = takeFingerprint(file, isPacked(e.name), t.position.Byte)
			if err == io.EOF {
				err = fmt.Errorf("%s ends before position %d: stop the connector and set its offsets", e.name, t.position.Byte)
			}
			return err == nil, err
		})
	}
	if isShortCopy(e, t) {
		return m.inspect(e, func(file *os.File) (bool, error) { return fingerprint{markBytes, t.print.head, 0}.matches(file, false) })
	}
	return m.holds(e, t)
}

// isShortCopy reports whether a file can be a copy that lacks the last lines that were read.
func isShortCopy(e entry, t *track) bool {
	return !t.isRotated() && !t.isMissing && e.size < t.position.Byte && e.size >= markBytes && !isPacked(e.name) &&
		!e.isSameFile(t.entry) && isRotationOf(e.name, t.origin, false)
}
