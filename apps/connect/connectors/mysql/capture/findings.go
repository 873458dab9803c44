package capture

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// The source's findings have an entry for cascades unless the server logs them.
const (
	cascadesDetail = "cascades without events"
	cascadesRemedy = ": the binlog lacks the changes of ON DELETE and ON UPDATE, so change these rows explicitly"
)

// reportFindings warns of the ways in which the server can keep changes from the connector.
func (s *source) reportFindings(ctx context.Context) error {
	variables, err := readVariables(ctx, s.db)
	if err != nil {
		return err
	}
	if variables.isRDS() {
		row, err := s.db.QueryRow(ctx,
			"SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'")
		if s.db.IsClosed() {
			return err
		}
		s.status.warn("binlog retention", judgeRDSRetention(row.Int(0), err == nil))
	} else {
		s.status.warn("binlog retention", variables.judgeRetention())
	}
	if variables.omitsReplicated() {
		s.status.warn("replica", replicaRemedy)
	}
	if variables.logsCascades() || s.tracker != nil {
		return nil
	}
	return s.reportCascades(ctx)
}

func (s *reporter) warn(detail, problem string) {
	if problem != "" {
		s.task.Log.Warn("the database needs attention", "problem", problem)
		s.task.Report(detail, problem)
	}
}

func judgeRDSRetention(hours int64, isKnown bool) string {
	const remedy = "run CALL mysql.rds_set_configuration('binlog retention hours', 168)"
	switch {
	case !isKnown:
		return "RDS purges the binlog within minutes by default: unless you have done so, " + remedy
	case hours == 0:
		return "RDS purges the binlog within minutes: " + remedy
	case hours < 24:
		return fmt.Sprintf("RDS keeps the binlog for only %d h: %s", hours, remedy)
	}
	return ""
}

// reportCascades names the captured tables whose rows a foreign key deletes or updates.
func (s *source) reportCascades(ctx context.Context) error {
	rows, err := s.db.Query(ctx, "SELECT DISTINCT TABLE_SCHEMA, TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE "+
		"WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY 1, 2")
	var found []string
	for _, row := range rows {
		name := schema.Name{Database: row.Text(0), Table: row.Text(1)}
		if !s.tables.isCaptured(name) {
			continue
		}
		cascades, err := s.tables.dialect.ReadCascades(schema.On(ctx, s.db), name)
		if s.db.IsClosed() {
			return err
		}
		if cascades != nil {
			found = append(found, name.String())
		}
	}
	s.status.found[cascadesDetail] = nil
	s.status.addCascades(found)
	return err
}

// noticeUnloggedCascades reports the cascades of a replica that logs only its own, once a change of
// its primary shows that.
func (s *source) noticeUnloggedCascades(ctx context.Context, e *binlog.Event, kind binlog.Kind) error {
	if kind == binlog.Insert || s.tracker != nil || e.LogsCascades(s.log.IsMariaDB) {
		return nil
	}
	if _, isReported := s.status.found[cascadesDetail]; isReported {
		return nil
	}
	return s.reportCascades(ctx)
}

func (s *reporter) addCascades(tables []string) {
	if len(tables) > 0 {
		s.reportFinding(cascadesDetail, slices.Clone(tables), cascadesRemedy)
		s.noteOnce(tablestatus.MissingDeletes, core.Abridge(tables, ""), "only if a foreign key has cascaded")
	}
}

// reportFinding adds subjects to a detail of the status, and logs each once.
func (s *reporter) reportFinding(detail string, subjects []string, remedy string) {
	subjects = slices.DeleteFunc(subjects, func(subject string) bool {
		return slices.Contains(s.found[detail], subject)
	})
	if len(subjects) > 0 {
		s.found[detail] = append(s.found[detail], subjects...)
		s.task.Log.Warn("tables need attention", "problem", detail, "tables", core.Abridge(subjects, ""))
		s.task.Report(detail, core.Abridge(s.found[detail], remedy))
	}
}

// noteCascades reports a table to which DDL gives a foreign key that changes its rows.
func (s *source) noteCascades(statement *schema.Statement) {
	_, areUnlogged := s.status.found[cascadesDetail]
	if !areUnlogged || statement.Kind != schema.KindTable || !statement.MayAddCascade() {
		return
	}
	if i := slices.IndexFunc(statement.Tables, s.tables.isCaptured); i >= 0 {
		s.status.addCascades([]string{statement.Tables[i].String()})
	}
}
