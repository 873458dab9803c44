package files

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// family is a name whose file may have been rotated several times since the last scan.
type family struct {
	origin string
	// known is the oldest file that is known to have had the name, with its time from then.
	known entry
	// rank is the highest of its tracks.
	rank int64
	// last is the newest rotated file that has a track, or zero.
	last     entry
	lastRank int64
	// hasInfix is set if its rotated files are named as a-1.log is.
	hasInfix bool
	// seen is the latest time of modification that its files had at the last scan.
	seen int64
	// isInPlace is set if the name still has its file. A log without times can have been truncated
	// during a stop all the same, and have got the same lines again.
	isInPlace bool
	// isNew is set if no scan has seen the name. Files that the pattern names then stand alone.
	isNew bool
}

// hasMissed reports whether a file had the family's name while nobody looked.
func (f family) hasMissed(e entry) bool {
	return !f.isInPlace && isRotationOf(e.name, f.origin, f.hasInfix) && compareAge(e, f.known) > 0 &&
		(e.modified >= f.rank || !f.mayBeBackup(e))
}

// mayBeBackup reports whether a file is such as a.log.20240131 beside the rotation a.log.1.
func (f family) mayBeBackup(e entry) bool {
	return isRotationOf(f.last.name, f.origin, true) && stampOf(f.last.name, f.origin).isCounter() != stampOf(e.name, f.origin).isCounter()
}

// mayHaveMissed reports whether a file is new, and named such as a.log.1.xz or a-1.log for a.log.
func (f family) mayHaveMissed(e entry) bool {
	if f.isInPlace {
		return e.modified > f.seen && isRotationOf(e.name, f.origin, false)
	}
	extension := filepath.Ext(f.origin)
	rest, hasStem := strings.CutPrefix(e.name, strings.TrimSuffix(f.origin, extension))
	if !hasStem || e.modified <= f.seen || !strings.Contains(rest, extension) || strings.ContainsRune(rest, filepath.Separator) {
		return false
	}
	rest = strings.TrimPrefix(rest, extension)
	return len(rest) > 1 && strings.Contains(".-_", rest[:1]) && strings.Contains("0123456789", rest[1:2])
}

// families are by their names without the extension, with which each rotated file begins.
type families map[string][]family

// find returns a family for which a file passes a test. Longer names come first.
func (all families) find(e entry, passes func(family, entry) bool) (family, bool) {
	for end := len(e.name); end >= 0; end-- {
		for _, f := range all[e.name[:end]] {
			if passes(f, e) {
				return f, true
			}
		}
	}
	return family{}, false
}

// rotatedFamilies returns the names of all but those files that are provably still in place.
func (m *matching) rotatedFamilies() families {
	byOrigin, isInPlace := map[string]family{}, map[string]bool{}
	for _, t := range m.tracks {
		known, isFound := m.found[t]
		if t.isUnbound || isFound && known.name == t.origin && t.position.Byte > 0 {
			isInPlace[t.origin] = true
		}
		if t.isUnbound {
			continue
		}
		if !isFound || known.name == t.origin {
			known = t.entry
		}
		known.modified = min(known.modified, t.rank)
		f, exists := byOrigin[t.origin]
		f.rank = max(f.rank, t.rank)
		if isFound && known.name != t.origin && t.rank >= f.lastRank {
			f.last = m.found[t]
			f.lastRank = t.rank
		}
		if !exists || compareAge(known, f.known) < 0 {
			f.known = known
		}
		f.origin = t.origin
		f.seen = max(f.seen, t.modified)
		f.hasInfix = f.hasInfix || isRotationOf(known.name, t.origin, true) && !isRotationOf(known.name, t.origin, false)
		byOrigin[t.origin] = f
	}
	m.addNewFamilies(byOrigin)
	all := families{}
	for origin, f := range byOrigin {
		f.isInPlace = isInPlace[origin]
		if stem := strings.TrimSuffix(origin, filepath.Ext(origin)); !f.isInPlace || !m.isScanned {
			all[stem] = append(all[stem], f)
		}
	}
	return all
}

// oddNames has the forms of names such as a.log.Mon or 20240131-a.log, which files have just got
// by a rotation, with the time of the oldest such file.
type oddNames map[string]int64

func formsOf(name string) []string {
	name = unpackedName(name)
	return []string{withoutDigits(name), withoutWord(name) + ".*"}
}

func (m *matching) findOddNames() oddNames {
	odd := oddNames{}
	for t, e := range m.found {
		if _, isReplaced := m.files[t.origin]; !isReplaced || t.isRotated() || e.name == t.name || isRotationOf(e.name, t.origin, true) {
			continue
		}
		for _, form := range formsOf(e.name) {
			odd[form] = min(cmp.Or(odd[form], t.modified), t.modified)
		}
	}
	return odd
}

// mayHaveMissed reports whether a file is named like such a file, and is newer.
func (odd oddNames) mayHaveMissed(e entry) bool {
	return len(odd) > 0 && slices.ContainsFunc(formsOf(e.name), func(form string) bool { return odd[form] != 0 && e.modified > odd[form] })
}

func (m *matching) addNewFiles() error {
	rotated, odd := m.rotatedFamilies(), m.findOddNames()
	hasMissed := func(f family, e entry) bool { return f.hasMissed(e) && !(f.isNew && m.isNamed(e.name)) }
	for _, e := range m.sorted {
		if m.taken[e.name] {
			continue
		}
		if _, isBeingPacked := m.files[unpackedName(e.name)]; isPacked(e.name) && isBeingPacked {
			if m.isNamed(e.name) {
				m.copies[e.name] = e
			}
			continue
		}
		origin := e.name
		if f, isMissed := rotated.find(e, hasMissed); isMissed {
			origin = f.origin
			isBackup, err := m.noteBackup(e, f)
			if err != nil {
				return err
			}
			if isBackup {
				continue
			}
		} else if !m.isNamed(e.name) {
			plain := strings.TrimSuffix(e.name, filepath.Ext(e.name))
			isTwin := m.taken[plain] && !m.isNamed(plain) // as a.log.1.xz is while a.log.1 is packed
			if _, mayBeMissed := rotated.find(e, family.mayHaveMissed); (mayBeMissed || odd.mayHaveMissed(e)) && !isTwin {
				m.unread = append(m.unread, e.name)
			}
			continue
		}
		if err := m.addFile(e, origin); err != nil {
			return err
		}
	}
	m.rankAdded(rotated)
	return nil
}

// noteBackup notes a file as a copy if it was made of a family's last file before the rotation.
func (m *matching) noteBackup(e entry, f family) (isBackup bool, err error) {
	if f.mayBeBackup(e) && !isPacked(f.last.name) && e.size <= f.last.size {
		isBackup, err = m.isCopyOf(e, f.last)
	}
	if isBackup {
		m.copies[e.name] = e
	}
	return isBackup, err
}

func (m *matching) addFile(e entry, origin string) error {
	isCopy, err := m.isCopyOfOriginal(e)
	if isCopy && e.size > 0 {
		m.copies[e.name] = e
	}
	if isCopy || err != nil {
		return err
	}
	m.take(e)
	m.added = append(m.added, &track{entry: e, origin: origin})
	return m.noteReplacement(e)
}

// isCopyOfOriginal reports whether a file such as a.log.1 has only bytes that a.log still has. That
// is so between the two steps of copytruncate.
func (m *matching) isCopyOfOriginal(e entry) (bool, error) {
	for i := len(strings.TrimRight(withoutWord(e.name), "0123456789.-_:TZ")); i < len(e.name); i++ {
		original, exists := m.files[e.name[:i]]
		if !exists || !m.isNamed(original.name) || !isRotationOf(e.name, original.name, false) || original.size < e.size {
			continue
		}
		return m.isCopyOf(e, original)
	}
	return false, nil
}

// isCopyOf reports whether another file begins with all bytes of a file.
func (m *matching) isCopyOf(e, original entry) (bool, error) {
	return m.inspect(e, func(duplicate *os.File) (bool, error) {
		ends, err := takeFingerprint(duplicate, false, e.size)
		if err != nil {
			return false, errReplaced
		}
		return m.inspect(original, func(file *os.File) (bool, error) {
			isSame, err := ends.matches(file, false)
			if !isSame || m.knownCopies[e.name] == e {
				return isSame, err
			}
			whole, err := digest{}.extend(duplicate, e.size)
			if err != nil {
				return false, errReplaced
			}
			return whole.matches(file)
		})
	})
}
