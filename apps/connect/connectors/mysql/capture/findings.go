package capture

import (
	"context"
	"fmt"
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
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
	return nil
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
