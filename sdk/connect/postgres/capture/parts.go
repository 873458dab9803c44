package capture

import "slices"

// part is a partition of a table. PostgreSQL publishes only the changes that it has while it is
// attached and logged.
type part struct {
	oid, file uint32
	// isAttached is set if it was created as a table of its own.
	isAttached bool
	isUnlogged bool
}

// isAttachedSQL is true if no column of the partition c is as CREATE TABLE has left it. ATTACH
// PARTITION updates all of them but the system's.
const isAttachedSQL = `relispartition AND NOT EXISTS (SELECT FROM pg_attribute own JOIN pg_attribute first USING (attrelid)
	WHERE attrelid = c.oid AND own.attnum > 0 AND first.attnum = -1 AND own.xmin = first.xmin AND own.cmin = first.cmin)`

// unloggedParts returns the OIDs of the partitions that have no events.
func (l *listed) unloggedParts() (oids []uint32) {
	for _, p := range l.parts {
		if p.isUnlogged {
			oids = append(oids, p.oid)
		}
	}
	slices.Sort(oids)
	return oids
}

// hasLogged reports whether one of these partitions is logged.
func (l *listed) hasLogged(oids []uint32) bool {
	return slices.ContainsFunc(l.parts, func(p part) bool { return !p.isUnlogged && slices.Contains(oids, p.oid) })
}

// arrivalSince returns how a partition may have brought rows without events, or "". files are the
// sorted ones of the earlier partitions, of which gone are not there any more.
//
// A table's first file has its OID. So a further partition with another file was rewritten before
// it was seen, as by SET LOGGED.
func (l *listed) arrivalSince(files []uint32, gone int) string {
	rewritten := 0
	for _, p := range l.parts {
		switch _, isKnown := slices.BinarySearch(files, p.file); {
		case isKnown:
		case p.isAttached:
			return "a table was attached as a partition"
		case p.file != p.oid:
			rewritten++
		}
	}
	if rewritten > gone {
		return "a new partition may have been unlogged"
	}
	return ""
}

// compareParts reports the rows that partitions have taken away or brought without events.
func (s *source) compareParts(old known, t *listed) {
	gone := 0
	for _, file := range old.Files {
		if _, exists := slices.BinarySearch(t.files, file); !exists {
			gone++
		}
	}
	if gone > 0 {
		s.warnStale(t.String(), "a partition was detached, dropped, truncated or rewritten")
	}
	if old.Links != 0 && old.Links != t.links && slices.Equal(old.Files, t.files) {
		s.warnStale(t.String(), "a partition was detached and attached again, and its changes meanwhile have no events")
	}
	if cause := t.arrivalSince(old.Files, gone); cause != "" && old.Links != t.links {
		s.task.Log.Warn("a topic may lack the rows that a partition has brought", "table", t.String(), "cause", cause)
		s.at.Lacking = appendLatest(s.at.Lacking, t.String()+" ("+cause+")")
		s.reportNotes()
	}
}
