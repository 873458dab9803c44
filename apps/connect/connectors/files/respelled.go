package files

import (
	"cmp"
	"path/filepath"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// adoptRespelled continues the tracks of an earlier setting whose directory the pattern reaches by
// another path, as after a move or through a link.
func (s *source) adoptRespelled(earlier []*track) error {
	if len(earlier) == 0 {
		return nil
	}
	paths, err := s.findNewPaths(earlier)
	for _, t := range earlier {
		prefix, origin := filepath.Split(t.origin)
		path, isKnown := paths[prefix]
		name := path + filepath.Base(t.name)
		if !isKnown || !s.isNamed(path+origin) || s.tracks[name] != nil || t.isUnbound {
			continue
		}
		s.changes = append(s.changes, connect.Offset{Partition: partitionOf(t.name)})
		t.name = name
		t.origin = path + origin
		s.tracks[name] = t
		s.changes = append(s.changes, s.offsetOf(t))
	}
	return err
}

// findNewPaths returns the pattern's directories by the paths that tracks have for them.
func (s *source) findNewPaths(earlier []*track) (map[string]string, error) {
	files, err := s.list(nil)
	own, _ := filepath.Split(s.pattern)
	byInode, prefixes := map[uint64]entry{}, map[string]bool{own: true}
	for _, e := range files {
		prefix, _ := filepath.Split(e.name)
		prefixes[prefix] = true
		byInode[e.inode] = e
	}
	byTarget := map[string]string{}
	for prefix := range prefixes {
		byTarget[resolveDirectory(prefix)] = prefix
	}
	paths, isResolved := map[string]string{}, map[string]bool{}
	for _, t := range earlier {
		prefix, _ := filepath.Split(t.origin)
		if !isResolved[prefix] {
			isResolved[prefix] = true
			if path, isSame := byTarget[resolveDirectory(prefix)]; isSame {
				paths[prefix] = path
			}
		}
		if e := byInode[t.inode]; e.isSurely(t.entry) { // a link can have moved since
			paths[prefix], _ = filepath.Split(e.name)
		}
	}
	return paths, err
}

// resolveDirectory returns an absolute path without links, as far as the directory exists.
func resolveDirectory(prefix string) string {
	absolute, _ := filepath.Abs(prefix)
	target, _ := filepath.EvalSymlinks(absolute)
	return cmp.Or(target, absolute, prefix)
}
