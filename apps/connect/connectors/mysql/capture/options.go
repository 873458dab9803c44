package capture

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// options are a connector's settings, parsed.
type options struct {
	*core.Options
	behavior  behavior
	server    *mysql.Server
	values    *values.Options
	databases core.Filter
	// origins has the servers in GTIDs that count at a failover, and for rows with filtersRows.
	origins       core.Filter
	filtersRows   bool
	includesQuery bool
	// syncsTables is table.sync.
	syncsTables bool
	// readerID is the server ID under which the log is read.
	readerID uint32
}

func newOptions(t *connect.Task) (*options, error) {
	c := t.Config
	// Administrators give their servers low IDs.
	ownID := crc32.ChecksumIEEE([]byte(t.Cluster+"/"+t.Group+"/"+t.Name)) | 1<<31
	o := &options{behavior: behaviorOf(c), includesQuery: c.Bool("include.query"),
		readerID: cmp.Or(uint32(c.Int("database.server.id")), ownID)}
	o.syncsTables = tablesync.IsOn(c)
	var errs [7]error
	o.Options, errs[0] = core.NewOptions(t, "DATABASE")
	o.server, errs[1] = mysql.DatabaseServer(t)
	o.databases, errs[2] = core.ParseFilter(c, "database")
	o.values, errs[3] = values.NewOptions(o.Options)
	o.filtersRows = c.Bool("gtid.source.filter.dml.events")
	o.origins.Include, errs[4] = parsePatterns(c, "gtid.source.includes")
	o.origins.Exclude, errs[5] = parsePatterns(c, "gtid.source.excludes")
	errs[6] = tablesync.Forbid(c, "gtid.source.includes", "gtid.source.excludes")
	if !o.filtersRows { // an invalid list then only fails to help a failover
		clear(errs[4:])
	}
	return o, errors.Join(errors.Join(errs[:]...), o.checkQuery(c))
}

// checkQuery refuses statements in events if they would show the values of masked columns.
func (o *options) checkQuery(c connect.Config) error {
	if !o.includesQuery || c.Bool("include.query.with.masks") || o.Options == nil || !o.HasMasks() {
		return nil
	}
	return connect.Invalid("include.query", "statements have the values of masked columns: "+
		"remove it, or accept that with include.query.with.masks=true")
}

func parsePatterns(c connect.Config, setting string) (pattern.List, error) {
	all, err := pattern.Compile(c.Text(setting))
	if err != nil {
		return nil, connect.Invalid(setting, "%v", err)
	}
	return all, nil
}

func (o *options) connect(ctx context.Context) (*mysql.Conn, error) { return o.server.Connect(ctx) }

func (o *options) silenceMax() time.Duration {
	return max(o.Duration("connect.keep.alive.interval.ms"), time.Second)
}

func (o *options) hasMode(modes ...string) bool {
	return slices.Contains(modes, o.Text("snapshot.mode"))
}

// follows reports whether the DDL of a database is followed. The server's own have passwords.
func (o *options) follows(database string) bool {
	switch strings.ToLower(database) {
	case "mysql", "sys", "performance_schema", "information_schema":
		return false
	}
	return o.databases.Allows(database) || slices.ContainsFunc(o.SignalTables, func(name string) bool {
		return strings.HasPrefix(strings.ToLower(name), strings.ToLower(database)+".")
	})
}

// captures reports whether the lists have a table.
func (o *options) captures(name schema.Name) bool {
	switch {
	case !o.follows(name.Database), o.syncsTables && tablesync.IsOwn(name.Table):
		return false
	case o.IsSignalTable(name.Database, name.Table):
		return true
	case name.Table == jdbc.OffsetsTable && !o.Tables.Include.Names(name.String()):
		return false
	}
	return o.databases.Allows(name.Database) && o.Tables.Allows(name.String())
}

func (o *options) isSnapshotted(name schema.Name) bool { return o.IsSnapshotted(name.String()) }

// capturesOrigin applies gtid.source.includes and its opposite to the rows of a transaction.
func (o *options) capturesOrigin(gtid string) bool {
	return gtid == "" || !o.filtersRows || o.origins.Allows(originOf(gtid))
}
