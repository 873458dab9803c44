package setting

import "github.com/troupe-broker/troupe/internal/memory/shares"

// Share returns the bytes of a share of the memory limit. A value above zero that was given for the
// share's setting takes its place.
func (l Layers) Share(s *shares.Share, limit int64) int64 {
	if s.Setting != "" && l.IsSet(s.Setting) && l.Number(s.Setting) > 0 {
		return l.Number(s.Setting)
	}
	return s.Of(limit)
}

// FollowsLimit reports whether a setting of memory was left alone, so that a share of the node's
// limit may lower it.
func (l Layers) FollowsLimit(name string) bool { return !l.IsSet(name) }
