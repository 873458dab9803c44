package deletion

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/jetstream/playtest"
	"github.com/troupe-broker/troupe/persistence/seqset"
)

// TestPlays plays removals and trims. A chunk has 4096 sequences.
//
//	lead [start=10] | reset | restore deleted=3,9 kept=5 | count chunk=0
//	remove at=1,2 | delete at=3 | missed first=4 [removed=7]
//	trim first=10 [id=5] | trim shared | trimmed start=9 | refused | log-start start=9
func TestPlays(t *testing.T) {
	playtest.Run(t, "testdata", func() func(*testing.T, playtest.Line) []string { return new(scene).play })
}

type scene struct{ Tracker }

func (s *scene) play(t *testing.T, l playtest.Line) []string {
	var out Effects
	for _, sequence := range l.Numbers("at") {
		s.Note(sequence)
	}
	switch start := int64(l.Number("start")); l.Verb {
	case "lead":
		s.Lead(start)
	case "reset":
		s.Tracker = s.Reset()
	case "restore":
		set := seqset.Set{}
		for _, sequence := range l.Numbers("deleted") {
			set.Add(sequence)
		}
		out = s.Restore(0, set[0], l.Number("kept"))
	case "count":
		key := l.Number("chunk")
		if s.Chunk(key) != nil {
			return []string{fmt.Sprint(seqset.Set{key: s.Chunk(key)}.Count(key*seqset.ChunkSequences, (key+1)*seqset.ChunkSequences))}
		}
	case "remove":
		out = s.TrimSoon()
	case "delete":
		out.Store = s.TakeNoted(0)
	case "missed":
		out = s.NoteMissed(l.Number("first"), slices.Values(l.Numbers("removed")))
	case "trim":
		s.TimerFired()
		if id := cmp.Or(l.Number("id"), math.MaxUint64); len(l.Words) > 0 {
			out = s.TrimShared(id)
		} else {
			out = s.Trim(l.Number("first"), id)
		}
	case "trimmed":
		out = s.Trimmed(start)
	case "refused":
		out = s.TrimFailed()
	case "log-start":
		out = s.SetLogStart(start)
	default:
		t.Fatalf("no such line: %s", l.Verb)
	}
	return s.apply(out)
}

func (s *scene) apply(out Effects) (effects []string) {
	if len(out.Forget) > 0 {
		effects = append(effects, fmt.Sprint("forget ", out.Forget))
	}
	if out.SetTimer {
		effects = append(effects, "timer")
	}
	if len(out.Store) > 0 {
		effects = append(effects, fmt.Sprint("store ", out.Store))
	}
	if out.TrimTo == 0 {
		return effects
	}
	if later, ok := s.StartTrim(); !ok {
		return append(effects, s.apply(later)...)
	}
	return append(effects, fmt.Sprint("trim to ", out.TrimTo))
}
