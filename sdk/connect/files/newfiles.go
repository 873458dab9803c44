package files

import (
	"os"
	"slices"
	"strings"
)

// family is a name whose file may have been rotated several times since the last scan.
type family struct {
	origin string
	// known is the oldest file that is known to have had the name.
	known entry
	// hasInfix is set if its rotated files are named as a-1.log is.
	hasInfix bool
}

// hasMissed reports whether a file had the family's name while nobody looked.
func (f family) hasMissed(e entry) bool {
	return isRotationOf(e.name, f.origin, f.hasInfix) && compareAge(e, f.known) > 0
}

// rotatedFamilies returns the names of all but those files that are provably still in place.
func (m *matching) rotatedFamilies() (families []family) {
	byOrigin, isInPlace := map[string]family{}, map[string]bool{}
	for _, t := range m.tracks {
		known, isFound := m.found[t]
		if t.isUnbound || isFound && known.name == t.origin && t.position.Byte > 0 {
			isInPlace[t.origin] = true
			continue
		}
		if !isFound || known.name == t.origin {
			known = t.entry
		}
		f, exists := byOrigin[t.origin]
		if !exists || compareAge(known, f.known) < 0 {
			f.known = known
		}
		f.origin = t.origin
		f.hasInfix = f.hasInfix || isRotationOf(known.name, t.origin, true) && !isRotationOf(known.name, t.origin, false)
		byOrigin[t.origin] = f
	}
	for origin, f := range byOrigin {
		if !isInPlace[origin] {
			families = append(families, f)
		}
	}
	return families
}

func (m *matching) addNewFiles() error {
	families := m.rotatedFamilies()
	for _, e := range m.sorted {
		_, isBeingPacked := m.files[strings.TrimSuffix(e.name, ".gz")]
		if m.taken[e.name] || isPacked(e.name) && isBeingPacked {
			continue
		}
		origin := e.name
		if i := slices.IndexFunc(families, func(f family) bool { return f.hasMissed(e) }); i >= 0 {
			origin = families[i].origin
		} else if !m.isNamed(e.name) {
			continue
		}
		isCopy, err := m.isCopyOfOriginal(e)
		if err != nil {
			return err
		}
		if !isCopy {
			m.take(e)
			m.added = append(m.added, &track{entry: e, origin: origin})
		}
	}
	return nil
}

// isCopyOfOriginal reports whether a file such as a.log.1 has only bytes that a.log still has. That
// is so between the two steps of copytruncate.
func (m *matching) isCopyOfOriginal(e entry) (bool, error) {
	for i := len(strings.TrimRight(e.name, "0123456789.-_:TZ")); i < len(e.name); i++ {
		original, exists := m.files[e.name[:i]]
		if !exists || !m.isNamed(original.name) || !isRotationOf(e.name, original.name, false) || original.size < e.size {
			continue
		}
		return m.inspect(e, func(duplicate *os.File) (bool, error) {
			whole, err := takeFingerprint(duplicate, false, e.size)
			if err != nil {
				return false, errReplaced
			}
			return m.inspect(original, func(file *os.File) (bool, error) { return whole.matches(file, false) })
		})
	}
	return false, nil
}
