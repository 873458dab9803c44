package tablecli

import (
	"context"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff"
)

// describeOmissions names what readers of the source see, and readers of the copies do not.
func describeOmissions(ctx context.Context, p *tableaddress.Pair, leftOut []tablediff.Omission) []string {
	lines := []string{"The copies are for reports and lakes, not for a cut-over: " +
		"they have no sequences, views, foreign keys or row-level security."}
	for _, omission := range leftOut {
		lines = append(lines, "Left out: "+omission.String()+".")
	}
	if p.Source.Kind != tableaddress.Postgres || p.Target.Kind != tableaddress.Postgres {
		return lines
	}
	source, target := readCollation(ctx, p.Source), readCollation(ctx, p.Target)
	if source != "" && target != "" && foldCollation(source) != foldCollation(target) {
		lines = append(lines, "Text sorts by the collation "+source+" in the source, and by "+target+
			" in the target, so ORDER BY and ranges can differ.")
	}
	return lines
}

// readCollation returns the default collation of a database, or "" if it cannot be reached.
func readCollation(ctx context.Context, a *tableaddress.Address) (name string) {
	ctx, cancel := context.WithTimeout(ctx, claimInterval)
	defer cancel()
	server, err := a.Postgres()
	if err != nil {
		return ""
	}
	conn, err := server.Connect(ctx)
	if err != nil {
		return "" // the connectors report it
	}
	defer postgres.Close(conn.PgConn())
	_ = conn.QueryRow(ctx, `SELECT coalesce(facts ->> 'datlocale', facts ->> 'daticulocale', facts ->> 'datcollate')
		FROM pg_database d, to_jsonb(d) facts WHERE datname = current_database()`).Scan(&name)
	return name
}

// foldCollation returns one name for en_US.UTF-8 and en_US.utf8, and for C, POSIX and C.UTF-8.
func foldCollation(name string) string {
	name, _, _ = strings.Cut(strings.ToLower(name), ".")
	return strings.Replace(name, "posix", "c", 1)
}
