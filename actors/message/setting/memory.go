package setting

import "github.com/troupe-broker/troupe/internal/memory/shares"

// Share returns the bytes of a share of the memory limit. A value above zero that was given for the
// share's setting takes its place.
func (l Layers) Share(s *shares.Share, limit int64) int64 {
	if s.Setting != "" && l.isSet(s.Setting) && l.Number(s.Setting) > 0 {
		return l.Number(s.Setting)
	}
	return s.Of(limit)
}
