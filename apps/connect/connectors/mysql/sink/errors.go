package sink

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

const (
	codeOutOfRange   = 1264
	codeTimeOverflow = 1441
	codeNoPartition  = 1526
	codeOverflow     = 1690
)

var (
	errTooLarge = errors.New("the row is larger than the server accepts")
	// errIrrevocable has a batch divided until each change is alone.
	errIrrevocable = errors.New("a table without transactions takes one change at a time")
)

func (db *database) IsBadRow(err error) bool {
	switch mysql.Code(err) {
	case 1048, 1263, 1364, // no value
		codeOutOfRange, codeOverflow, codeTimeOverflow, 1265, 1365, 1367, 1406, // too large
		1267, 1270, 1292, 1300, 1366, 1411, 1525, 3854, 3988, // no value of the type or character set
		1416, 3037, 3548, 3616, 3617, 3643, // geometry
		3140, 3141, 3151, 3156, 3157, // JSON
		1369, 3819, 4025, // checks
		1118, mysql.CodeDuplicateKey, 1586, codeNoPartition:
		return true
	}
	return isForeignKey(err) || errors.Is(err, dbsink.ErrNoRow) || errors.Is(err, errTooLarge) ||
		(db.options.RejectsRefused && mysql.Code(err) == 1644) // a trigger's SIGNAL
}

func isForeignKey(err error) bool {
	return slices.Contains([]uint16{1216, 1217, 1451, 1452}, mysql.Code(err))
}

func (db *database) IsRefusal(err error) bool {
	return db.IsBadRow(err) || errors.Is(err, errIrrevocable)
}

// quotedValue matches the value in a message of the server, which logs must not show. The server
// cuts a long value, and can cut the message too.
var quotedValue = regexp.MustCompile(`(?s)^([^']*(?:entry|value:?|string:?)) '(?:.*'( (?:for|from) .*)|.*)$`)

func withoutValue(message string) string { return quotedValue.ReplaceAllString(message, "$1 '...'$2") }

// explain adds the table to the error of a statement, and the remedy if one is known.
func (db *database) explain(s *shape, err error) error {
	rights := "SELECT, INSERT, UPDATE"
	switch s.Op {
	case dbsink.OpInsert:
		rights = "INSERT"
	case dbsink.OpDelete, dbsink.OpTruncate:
		rights = "SELECT, DELETE"
	}
	if refusal, is := errors.AsType[*protocol.MyError](err); is {
		refusal.Message = withoutValue(refusal.Message)
	}
	blamed := s.blame(err)
	switch loose := slices.IndexFunc(s.key(), s.comparesBytes); {
	case len(blamed) > 0:
		err = &dbsink.Misfit{Column: join(blamed, " or ", func(_ int, c *column) string { return c.name }),
			Type: join(blamed, " or ", func(_ int, c *column) string { return c.typeSQL }), Reason: err}
	case mysql.Code(err) == mysql.CodeDuplicateKey && loose >= 0:
		c := s.columns[loose]
		err = fmt.Errorf("%w; if the collation %s takes two keys for one, run ALTER TABLE %s MODIFY %s %s COLLATE %s",
			err, c.collation, s.table.SQL, c.sql, c.typeSQL, db.exactCollation())
	}
	return fmt.Errorf("the table %s: %w", s.table.SQL, db.explainDenied(err, rights, s.table.SQL))
}

// blame returns the columns of which the server has refused a value. An error names a column only
// in its text, and some errors show only its kind.
func (s *shape) blame(err error) []*column {
	return slices.DeleteFunc(slices.Clone(s.columns), func(c *column) bool {
		switch mysql.Code(err) {
		case 1416, 3037:
			return c.family != spatialFamily
		case codeTimeOverflow:
			return c.family != timeFamily
		case codeOutOfRange, 1265, 1292, 1366, 1406, 3140, 4025:
			inTable := s.table.Name.Table + "." + c.name
			marks := []string{"'" + c.name + "' at row", c.sql + " at row", inTable + "'.", inTable + "` failed"}
			return !slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(err.Error(), mark) })
		}
		return true
	})
}

func (s *shape) ExplainOrder(err error) error {
	const order = "a change event can arrive before another that it depends on"
	switch code := mysql.Code(err); {
	case code == codeNoPartition:
		return fmt.Errorf("the copy lacks a partition for a change event: create it: %w", err)
	case isForeignKey(err):
		return fmt.Errorf("%s: drop the foreign key in the copy, or set session.replication.role to replica: %w", order, err)
	case code == mysql.CodeDuplicateKey && s.Op == dbsink.OpInsert:
		return fmt.Errorf("change events repeat a key: set insert.mode to upsert with a pk.mode, or drop the index: %w", err)
	case code == mysql.CodeDuplicateKey:
		return fmt.Errorf("%s: drop further unique indexes in the copy, or use a topic with one partition and no compaction: %w",
			order, err)
	}
	return nil
}
