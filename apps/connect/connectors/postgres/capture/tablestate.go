package capture

import (
	"maps"
	"sync/atomic"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// tableState tracks which tables have been read, and compares each listing with the position. It
// runs no queries. Only listing is shared with the goroutine that watches the tables.
type tableState struct {
	options     *options
	task        *connect.SourceTask
	at          *position
	publication *publication
	isCompacted func(topic string) (bool, error)

	// read has the position's tables. [tableState.setRead] changes it.
	read map[uint32]membership
	// rereadsAll is set until snapshot.mode=always has begun its snapshot.
	rereadsAll bool
	// failure is nil until a migration or a gap stops the task. No batch is flushed after it.
	failure error
	// firstTables has the tables that the position has begun with, if this task has begun it.
	firstTables map[uint32]*listed
	// found has the subjects of the findings so far, by detail.
	found core.Findings
	// renamedExclusions is the detail "still excluded".
	renamedExclusions string

	listing atomic.Pointer[listing]
	// remembered is the listing that the position knows.
	remembered *listing
	// compared is the listing that the position's layouts know.
	compared *listing
	// followed is the listing that [tableState.followPublished] has seen last.
	followed *listing
}

func (s *tableState) setRead(table uint32, m membership) {
	s.read[table] = m
	s.at.Tables = nil
}

// isCurrent reports whether just the captured tables have been read.
func (s *tableState) isCurrent(l *listing) bool {
	s.compareLayouts()
	s.followPublished(l)
	s.passGaps(l)
	s.admit(s.compared)
	return s.failure == nil && !s.at.IsSnapshot && !s.rereadsAll && len(s.at.Requests.Blocking) == 0 &&
		maps.EqualFunc(s.read, l.captured, func(m membership, t *listed) bool {
			return m == t.membership && !s.isRenamed(t) && !s.isInterrupted(t, l) && !s.at.Layouts[t.OID].IsAltered
		})
}
