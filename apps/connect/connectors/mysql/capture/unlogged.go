package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// This file is about statements that change rows without row events.

var errStatement = errors.New("a change is logged as a statement: binlog_format must be ROW in every session")

// refuseDML fails if a statement may have changed captured rows. Its text can have secrets.
func (s *source) refuseDML(ctx context.Context, statement *schema.Statement) (err error) {
	tables := statement.Tables
	if i := slices.IndexFunc(tables, s.tables.isCaptured); i >= 0 {
		return &undecodable{tables[i], errStatement}
	}
	if len(tables) == 1 && tables[0].Database == "mysql" { // such as the heartbeat of RDS
		return nil
	}
	if s.programs == nil {
		s.programs, err = s.tables.dialect.ReadPrograms(schema.On(ctx, s.db))
		if err != nil {
			return err
		}
	}
	reach := s.programs.Reach(statement)
	for _, name := range reach.Written {
		if s.tables.history.Table(name) != nil && s.tables.isCaptured(name) {
			return &undecodable{name, fmt.Errorf("through a trigger, view or routine, %w", errStatement)}
		}
	}
	for _, name := range reach.Hidden {
		if s.options.follows(name.Database) {
			return &undecodable{cause: fmt.Errorf("%w; the user may not read the definition of %s, which it uses: "+
				"GRANT SELECT, SHOW VIEW ON *.* shows whether a captured table is affected", errStatement, name)}
		}
	}
	if len(tables) == 0 && !reach.CallsRoutine && (statement.Database == "" || s.options.follows(statement.Database)) {
		return &undecodable{cause: errStatement}
	}
	// The catalog proves nothing about programs that are hidden, or have changed since.
	const subject, cause = "a session logged statements", "no visible trigger, view or routine leads to a captured table"
	s.status.noteOnce(tablestatus.MissingChanges, subject, cause)
	return nil
}
