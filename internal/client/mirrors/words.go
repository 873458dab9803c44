package mirrors

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// TimeLeft returns the time until a mirror has caught up, for people. It is empty without a lag.
func TimeLeft(s protocol.MirrorStatus) string {
	switch {
	case s.LagRecords == 0 || s.HasEnded():
		return ""
	case s.SecondsLeft < 0 || s.State == protocol.MirrorPaused:
		return "unknown"
	}
	return text.Duration(time.Duration(min(s.SecondsLeft, 1e9) * float64(time.Second)))
}

// Problems returns a line for each thing that a mirror does not copy. A mirror that has ended needs
// no source.
func Problems(s protocol.MirrorStatus) (all []string) {
	if s.SourceError != "" && !s.HasEnded() {
		all = append(all, "the source does not answer: "+s.SourceError)
	}
	all = append(all, s.Problems...)
	for _, t := range s.Topics {
		if t.Problem != "" {
			all = append(all, t.Name+": "+t.Problem)
		}
		if t.LateRecords > 0 {
			all = append(all, fmt.Sprintf("%s: the source has got %s since the promotion, which this cluster lacks", t.Name, text.Plural(t.LateRecords, "record")))
		}
	}
	for _, g := range s.Groups {
		if g.Problem != "" {
			all = append(all, "the group "+g.Name+": "+g.Problem)
		}
	}
	return all
}

// GapLines returns the sentence of each gap.
func GapLines(gaps []protocol.MirrorGap) (all []string) {
	for _, g := range gaps {
		all = append(all, g.Problem)
	}
	return all
}

// GapsTitle returns the heading for some gaps, which may all be unknown.
func GapsTitle(gaps []protocol.MirrorGap) string {
	if len(protocol.KnownGaps(gaps)) == 0 {
		return "To check before this cluster takes over"
	}
	return "Not ready to take over"
}
