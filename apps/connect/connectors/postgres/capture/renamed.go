package capture

import (
	"context"
	"maps"

	"github.com/jackc/pglogrepl"
)

// isRenamed reports whether a table has been read under another name than it has now.
func (s *tableState) isRenamed(t *listed) bool {
	k, isKnown := s.at.Known[t.OID]
	return isKnown && s.hasRows(t.OID) && k.Name != t.String()
}

// takeNames gives the tables the names under which a snapshot reads them.
func (s *tableState) takeNames(l *listing) {
	s.remember()
	s.at.Known = maps.Clone(s.at.Known)
	for oid, t := range l.captured {
		if s.isRenamed(t) {
			s.moveTopic(t)
		}
		if !s.hasRows(oid) {
			s.at.Known[oid] = l.know(t)
		}
	}
	s.remembered = nil
}

// moveTopic sends a renamed table to the topic of its new name. Unless it is read once, it is read
// again. Its changes until then go there too, unless it has no key: the reading would repeat those.
func (s *tableState) moveTopic(t *listed) {
	k, l := s.at.Known[t.OID], s.at.Layouts[t.OID]
	s.warnStale(k.Name, withRepeats("renamed", t))
	s.at.Former = withFormer(s.at.Former, formerTable{t.OID, k.Name}, s.compared)
	switch {
	case s.options.readsOnce(t.String()):
		s.warnMissed(t.String(), "its earlier changes are in the topic of "+k.Name)
	case !t.hasKey():
		s.forget(t.OID)
		return
	default:
		l.IsAltered = true
		l.IsPartial = true
		s.setLayout(t.OID, l)
	}
	k.Name = t.String()
	s.at.Known = maps.Clone(s.at.Known)
	s.at.Known[t.OID] = k
}

// forget makes a table unread.
func (s *tableState) forget(oid uint32) {
	delete(s.read, oid)
	s.at.Tables = nil
	if s.at.ReadUpTo != nil && s.at.ReadUpTo.Table == oid {
		s.at.ReadUpTo = nil
	}
}

// followName gives a description the name of the topic for its changes. If the table has been
// renamed, the next listing decides that, so a passing name gets no topic.
func (r *stream) followName(ctx context.Context, described *pglogrepl.RelationMessage) (hasTopic bool, err error) {
	oid := described.RelationID
	if k, isKnown := r.at.Known[oid]; !isKnown || k.Name == described.Namespace+"."+described.RelationName {
		return r.options.captures(described.Namespace, described.RelationName), nil
	}
	if err := r.awaitListing(ctx); err != nil {
		return false, err
	}
	now := r.tables.remembered.captured[oid]
	if now == nil {
		r.tables.warnLeft(oid, 0, r.tables.remembered)
		r.tables.forget(oid)
		return false, nil
	}
	if !r.options.captures(described.Namespace, described.RelationName) && r.tables.isSuccessor(now) &&
		r.options.readsOnce(now.String()) {
		// A migration has copied the rows of the table that this one replaces.
		r.tables.warnMissed(now.String(), "its changes under the name "+described.Namespace+"."+described.RelationName)
		return false, nil
	}
	if r.tables.isRenamed(now) {
		r.tables.moveTopic(now)
	}
	described.Namespace = now.Schema
	described.RelationName = now.Name
	return r.tables.hasRows(oid), nil
}
