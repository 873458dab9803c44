package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	nameLengthMax = 64
	// columnsMax is InnoDB's limit.
	columnsMax = 1017
)

// Dialect returns that of MySQL and MariaDB.
func Dialect() *dbsink.Dialect {
	d := &dbsink.Dialect{
		Name:           "MySQL and MariaDB",
		Classes:        []string{"MySqlSink", "MariaDbSink"},
		Schemes:        []string{"mysql", "mariadb"},
		CommitsBatches: true,
		ColumnsMax:     columnsMax,
		CheckName:      checkName,
		IsSystemSchema: isSystemSchema,
		Locate:         locate,
	}
	d.DriverSettings = jdbc.WithProperties(nil, mysql.DriverProperties())
	return d
}

func locate(t *connect.Task) (*dbsink.Server, error) {
	server, err := mysql.ServerOf(t)
	if err != nil {
		return nil, err
	}
	name := strings.ToLower(strings.TrimSpace(t.Config.Text("dialect.name")))
	if name != "" && !strings.Contains(name, "mysql") && !strings.Contains(name, "mariadb") {
		return nil, connect.Invalid("dialect.name", "connection.url needs MySqlDatabaseDialect")
	}
	open := func(ctx context.Context, o *dbsink.Options) (dbsink.Database, error) { return dial(ctx, server, o) }
	return &dbsink.Server{Database: server.Database.Text, Dial: open}, nil
}

func checkName(name string) error {
	hasOdd := !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return r == 0 || r > 0xffff })
	endsInBlank := strings.TrimRight(name, " \t\n\v\f\r") != name
	if name == "" || hasOdd || endsInBlank || utf8.RuneCountInString(name) > nameLengthMax {
		return fmt.Errorf("%q is no name for MySQL, which takes 1 to %d characters, without emoji or a blank at the end",
			text.Clip(name, 100), nameLengthMax)
	}
	return nil
}

func isSystemSchema(name string) bool {
	return slices.Contains([]string{"mysql", "sys", "information_schema", "performance_schema"}, strings.ToLower(name))
}
