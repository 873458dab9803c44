package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
)

// failOver moves a position from another server's log to this log.
func (l *serverLog) failOver(ctx context.Context, p *position) error {
	end, err := readEnd(ctx, l.db)
	var purged mysql.Row
	if err == nil && !l.IsMariaDB {
		purged, err = l.db.QueryRow(ctx, "SELECT @@global.gtid_purged")
	}
	if err != nil {
		return err
	}
	p.GTIDs, l.hasIgnoredGTIDs = l.ignoreExcluded(p.GTIDs, end.GTIDs, purged.Text(0))
	err = l.locate(ctx, p)
	if cause := gapOf(err); cause != "" {
		return cause + "; if only a replica's own transactions differ, and they changed no captured table, " +
			"name it in gtid.source.excludes and set gtid.source.filter.dml.events=false"
	}
	return err
}

// ignoreExcluded fits an offset's GTIDs to a server. It removes the transactions of excluded
// origins that the server lacks, and adds their purged transactions. The rest stays unread, since
// it can have DDL.
func (l *serverLog) ignoreExcluded(offset, executed, purged string) (fitted string, differs bool) {
	var kept []string
	for _, part := range splitGTIDs(offset) {
		if l.origins.Allows(originOf(part)) || l.contains(executed, part) {
			kept = append(kept, part)
			continue
		}
		theirs := slices.DeleteFunc(splitGTIDs(executed), func(other string) bool {
			return sequenceOf(other) != sequenceOf(part)
		})
		// A GTID of MariaDB also stands for other servers' earlier transactions in its domain.
		if len(theirs) > 0 && (l.IsMariaDB || !l.contains(part, theirs[0])) {
			theirs = []string{part}
		}
		kept = append(kept, theirs...)
	}
	for _, part := range splitGTIDs(purged) {
		if !l.origins.Allows(originOf(part)) {
			kept = append(kept, part)
		}
	}
	fitted = strings.Join(kept, ",")
	return fitted, !l.contains(fitted, offset) || !l.contains(offset, fitted)
}

func splitGTIDs(set string) []string { return strings.Fields(strings.ReplaceAll(set, ",", " ")) }

// originOf returns the UUID or the DOMAIN-SERVER of a GTID, or of a part of a set.
func originOf(gtid string) string {
	if uuid, _, isMySQLs := strings.Cut(gtid, ":"); isMySQLs {
		return uuid
	}
	return gtid[:max(strings.LastIndexByte(gtid, '-'), 0)]
}

// sequenceOf returns the UUID or the domain within which a GTID is numbered.
func sequenceOf(gtid string) string {
	sequence, _, isMySQLs := strings.Cut(gtid, ":")
	if !isMySQLs {
		sequence, _, _ = strings.Cut(gtid, "-")
	}
	return sequence
}

// contains reports whether both sets of GTIDs are valid, and the first contains the second.
func (l *serverLog) contains(whole, part string) bool {
	first, firstErr := binlog.ParseGTIDs(whole, l.IsMariaDB)
	second, err := binlog.ParseGTIDs(part, l.IsMariaDB)
	return firstErr == nil && err == nil && first.Contains(second)
}

// locate moves a position to the first transaction that its GTIDs lack.
func (l *serverLog) locate(ctx context.Context, p *position) error {
	end, err := readEnd(ctx, l.db)
	if err != nil {
		return err
	}
	if !l.contains(end.GTIDs, p.GTIDs) {
		return gap(fmt.Sprintf("the server lacks transactions that were captured: it has the GTIDs %q, and the "+
			"offset has %q; a replica may still catch up", end.GTIDs, p.GTIDs))
	}
	found, err := l.findUnread(ctx, p.GTIDs, end)
	if err != nil {
		return err
	}
	found.GTIDs = p.GTIDs
	p.Overlap = binlog.Place{File: end.File, Pos: end.Pos}
	return l.moveTo(ctx, p, found)
}

// findUnread returns the start of the first transaction that a set lacks, or else end. A scan that
// finds nothing may have been killed, so the server's GTIDs must confirm it.
func (l *serverLog) findUnread(ctx context.Context, gtids string, end binlog.Place) (found binlog.Place, err error) {
	const attempts = 3
	for range attempts {
		err := l.Scan(ctx, binlog.Place{GTIDs: gtids}, binlog.Place{}, func(g *binlog.Group) (bool, error) {
			if g.GTID != (binlog.GTID{}) {
				found = g.Start
			}
			return found.File == "", nil
		})
		if err != nil || found.File != "" {
			return found, err
		}
		now, err := readEnd(ctx, l.db)
		if err != nil || l.contains(gtids, now.GTIDs) {
			return end, err
		}
	}
	return found, binlog.ErrInterrupted
}
