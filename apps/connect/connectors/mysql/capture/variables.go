package capture

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// variables are the global ones of a server.
type variables map[string]string

func readVariables(ctx context.Context, db *mysql.Conn) (variables, error) {
	rows, err := db.Query(ctx, "SHOW GLOBAL VARIABLES")
	all := variables{}
	for _, row := range rows {
		all[strings.ToLower(row.Text(0))] = row.Text(1)
	}
	return all, err
}

// first returns a variable whose name differs between servers.
func (v variables) first(names ...string) string {
	for _, name := range names {
		if value, has := v[name]; has {
			return value
		}
	}
	return ""
}

func (v variables) isRDS() bool { return strings.HasPrefix(v["basedir"], "/rdsdbbin/") }

// logsCascades reports whether the binlog has the changes of foreign keys, as since MySQL 9.6.
// On a replica, only [binlog.Event.LogsCascades] shows that.
func (v variables) logsCascades() bool { return v["innodb_native_foreign_keys"] == "OFF" }

const replicaRemedy = "the binlog lacks replicated changes: start the server with --log-slave-updates"

func (v variables) omitsReplicated() bool {
	return v["read_only"] != "OFF" && v.first("log_replica_updates", "log_slave_updates") == "OFF"
}

// remedy returns the way to set a variable.
func (v variables) remedy(name, value string) string {
	switch {
	case v.isRDS():
		return fmt.Sprintf("set %s to %s in the parameter group", name, value)
	case v["persisted_globals_load"] == "ON":
		return fmt.Sprintf("run SET PERSIST %s = %s", name, value)
	}
	return fmt.Sprintf("run SET GLOBAL %s = %s, and add that to the option file", name, value)
}

// faults returns an error for each variable with which changes cannot be captured.
func (v variables) faults() (errs []error) {
	refuse := func(name, remedy string) {
		errs = append(errs, connect.Invalid("database.hostname", "the server has %s=%s: %s", name, v[name], remedy))
	}
	if v["log_bin"] != "ON" && v.isRDS() {
		refuse("log_bin", "turn on automated backups, or set binlog_format in Aurora's cluster parameter group")
	} else if v["log_bin"] != "ON" {
		refuse("log_bin", "start it with --log-bin")
	}
	if v["server_id"] == "0" {
		refuse("server_id", v.remedy("server_id", "1"))
	}
	for _, want := range [][2]string{{"binlog_format", "ROW"}, {"binlog_row_image", "FULL"},
		{"binlog_row_value_options"}} {
		if name, value := want[0], want[1]; !strings.EqualFold(v[name], value) {
			refuse(name, v.remedy(name, "'"+value+"'")+"; open sessions keep the old value")
		}
	}
	return errs
}

// judgeRetention warns of a binlog that a short outage outlasts.
func (v variables) judgeRetention() string {
	const name = "binlog_expire_logs_seconds"
	if seconds, _ := strconv.Atoi(v[name]); seconds > 0 && seconds < core.DaySeconds {
		return fmt.Sprintf("the server keeps the binlog for only %d s: %s", seconds, v.remedy(name, "604800"))
	}
	return ""
}
