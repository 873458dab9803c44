package files

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// filesMax bounds the files that a pattern matches.
const filesMax = 100_000

// recheckBytesMax bounds the bytes that are compared in whole in a file that has kept its inode.
const recheckBytesMax = 16 << 20

// listing has regular files by their names.
type listing map[string]entry

func (l listing) add(name string) error {
	info, err := os.Stat(name)
	if err == nil && info.Mode().IsRegular() {
		l[name] = entryOf(name, info)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (l listing) addDirectory(prefix string) error {
	entries, err := os.ReadDir(cmp.Or(prefix, "."))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if err := l.add(prefix + e.Name()); err != nil && e.Type().IsRegular() {
			return err
		}
	}
	return nil
}

func (l listing) byAge() []entry { return slices.SortedFunc(maps.Values(l), compareAge) }

// isNamed reports whether the setting names a file. As in a shell, * matches no hidden file.
func (s *source) isNamed(name string) bool {
	isHidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	matches, _ := filepath.Match(filepath.Clean(s.pattern), filepath.Clean(name))
	return name == s.pattern || matches && (!isHidden(name) || isHidden(s.pattern))
}

// list returns the files that are named or tracked, and all others in some directories.
func (s *source) list(directories map[string]bool) (listing, error) {
	names, _ := filepath.Glob(s.pattern)
	if len(names) > filesMax {
		return nil, fmt.Errorf("%s matches more than %d files: move the old ones away", s.pattern, filesMax)
	}
	l := listing{}
	if info, err := os.Stat(s.pattern); err == nil && !info.Mode().IsRegular() {
		return nil, notRegular(s.pattern)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !s.isNamed(name) })
	if canBeName(s.pattern) {
		names = append(names, s.pattern)
	}
	for _, t := range s.tracks {
		if t.isRotated() && !t.isMissing && !t.isDetached {
			names = append(names, t.name)
		}
	}
	for _, name := range names {
		if err := l.add(name); err != nil {
			return nil, err
		}
	}
	for prefix := range directories {
		if err := l.addDirectory(prefix); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// scan brings the tracks up to date. It returns false if files were renamed meanwhile.
func (s *source) scan() (isStable bool, err error) {
	s.followDeleted()
	l, err := s.list(nil)
	if err != nil {
		return false, err
	}
	isPlain, err := s.haveOnlyGrown(l)
	if err != nil {
		return false, err
	}
	if !isPlain {
		return s.reconcile(s.directoriesOf(l))
	}
	for name, e := range l {
		s.tracks[name].see(e)
	}
	return true, nil
}

// haveOnlyGrown reports whether all files are those of their tracks.
func (s *source) haveOnlyGrown(l listing) (bool, error) {
	found := 0
	for _, t := range s.tracks {
		e, exists := l[t.name]
		if t.isMissing {
			continue
		}
		if !exists || !e.isSameFile(t.entry) || e != t.entry && t.position.Byte == 0 {
			return false, nil
		}
		if isSame, err := s.holds(e, t); !isSame {
			return false, ignoreReplaced(err)
		}
		found++
	}
	return s.isScanned && found == len(l), nil
}

func ignoreReplaced(err error) error {
	if errors.Is(err, errReplaced) {
		return nil
	}
	return err
}

// inspect calls a function with an open file. It returns errReplaced if that is not the entry's.
func (s *source) inspect(e entry, look func(*os.File) (bool, error)) (bool, error) {
	file, info, err := openRegular(s.Directories, e.name, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return false, errReplaced
	}
	if err != nil {
		return false, err
	}
	defer file.Close()
	if !e.isSameFile(entryOf(e.name, info)) {
		return false, errReplaced
	}
	return look(file)
}

// holds reports whether a file begins with what a track has read.
func (s *source) holds(e entry, t *track) (bool, error) {
	if e == t.entry && s.isScanned {
		return true, nil
	}
	// While a file is closed, another can get its inode.
	isDoubtful := !e.isSameFile(t.entry) || e != t.entry && t.file == nil && t.digest.position <= recheckBytesMax
	return s.inspect(e, func(file *os.File) (bool, error) {
		isSame, err := t.print.matches(file, isPacked(e.name))
		if isSame && isDoubtful && !isPacked(e.name) {
			return t.digest.matches(file)
		}
		return isSame, err
	})
}
