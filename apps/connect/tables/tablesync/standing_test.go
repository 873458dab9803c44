package tablesync

import (
	"testing"
	"time"
)

// standingAt has stored the record 5.3, whose checksum is 7.
func standingAt(stage Stage, n note) *standing {
	return &standing{probe: "own", note: n, pendingFrom: -1, seen: Position{5, 3},
		state: State{Position: Position{5, 3}, Checksum: 7, Stage: stage}}
}

func TestOnlyTheNextRecordIsApplied(t *testing.T) {
	linked, unlinked := standingAt(Published, note{Verified: 7}), standingAt(Published, note{})
	void, empty := standingAt(Published, note{Verified: 7, Abandoned: 6}), &standing{pendingFrom: -1}
	pending := standingAt(Published, note{})
	pending.pendingFrom = 0
	begin, end := &Marker{Kind: Begin}, &Marker{Kind: End}
	notice := func(probes ...string) *Marker { return &Marker{Kind: Notice, Probes: probes} }
	for name, c := range map[string]struct {
		*standing
		at       Position
		checksum uint32
		marker   *Marker
		want     step
	}{
		"the next row":                {linked, Position{5, 4}, 1, nil, applyRecord},
		"the next marker":             {linked, Position{5, 4}, 1, end, applyRecord},
		"the next after pending rows": {pending, Position{5, 4}, 1, nil, applyRecord},
		"the next in another log":     {unlinked, Position{5, 4}, 1, nil, abandonMissed},
		"a row after a gap":           {linked, Position{5, 5}, 1, nil, abandonMissed},
		"an end after a gap":          {linked, Position{5, 5}, 1, end, abandonMissed},
		"a row without its beginning": {linked, Position{6, 1}, 1, nil, abandonMissed},
		"an earlier row":              {linked, Position{5, 2}, 1, nil, doNothing},
		"the stored row":              {unlinked, Position{5, 3}, 7, nil, verifyRecord},
		"another row in its place":    {linked, Position{5, 3}, 1, nil, abandonAhead},
		"a later generation":          {unlinked, Position{6, 0}, 1, begin, applyRecord},
		"an earlier generation":       {linked, Position{4, 0}, 1, begin, doNothing},
		"the first generation":        {empty, Position{5, 0}, 1, begin, beginCopy},
		"a row without a copy":        {empty, Position{5, 1}, 1, nil, abandonMissed},
		"a void row":                  {void, Position{5, 4}, 1, nil, doNothing},
		"a void generation":           {void, Position{6, 0}, 1, begin, doNothing},
		"the generation after those":  {void, Position{7, 0}, 1, begin, applyRecord},
		"a notice at the state":       {linked, Position{5, 3}, 1, notice("own"), doNothing},
		"a notice in another log":     {unlinked, Position{5, 3}, 1, notice(), abandonMissed},
		"a notice after a lost row":   {linked, Position{5, 4}, 1, notice(), abandonMissed},
		"an old notice":               {linked, Position{5, 2}, 1, notice("other"), doNothing},
		"a source that is behind":     {linked, Position{5, 2}, 1, notice("other", "own"), abandonAhead},
	} {
		if got := c.decideRecord(c.at, 1, c.checksum, c.marker); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAFlushPublishesOrChecksOnlyWhenDue(t *testing.T) {
	now := time.Unix(1000, 0)
	published, complete := standingAt(Published, note{}), standingAt(Complete, note{})
	waiting := standingAt(Complete, note{})
	waiting.dueAt = now.Add(1)
	idle, busy := flushFacts{isOpen: true, readAt: now.Add(-retryInterval)}, flushFacts{isOpen: true, hadChanges: true}
	for name, c := range map[string]struct {
		*standing
		table flushFacts
		want  step
	}{
		"an idle copy":               {published, idle, checkCopy},
		"a copy with changes":        {published, busy, doNothing},
		"a copy with recent records": {published, flushFacts{isOpen: true, readAt: now}, doNothing},
		"a refused copy":             {complete, flushFacts{readAt: now}, checkCopy},
		"a complete generation":      {complete, busy, publishGeneration},
		"a void generation":          {standingAt(Complete, note{Abandoned: 5}), idle, checkCopy},
		"soon after an obstacle":     {waiting, idle, doNothing},
	} {
		if got := c.decideFlush(c.table, now); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestACopyLacksRecordsIfItsStateHasGoneBack(t *testing.T) {
	for positions, want := range map[[2]Position]bool{
		{{5, 3}, {5, 3}}: false, {{5, 1}, {}}: false, {{5, 4}, {5, 3}}: true, {{}, {5, 4}}: true,
	} {
		s := standingAt(Published, note{})
		s.seen = positions[0]
		if got := s.lacksRecords(positions[1]); got != want {
			t.Errorf("seen and before are %v: %v", positions, got)
		}
	}
}
