package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// nameBytesMax is the length beyond which PostgreSQL would cut a name.
	nameBytesMax = 63
	// columnsMax is PostgreSQL's limit.
	columnsMax = 1600
)

// Dialect returns PostgreSQL's.
func Dialect() *dbsink.Dialect {
	return &dbsink.Dialect{
		Name:           "PostgreSQL",
		Classes:        []string{"PostgresSink"},
		Schemes:        []string{"postgresql", "postgres"},
		HasSchemas:     true,
		FoldsNames:     true,
		RefusesNUL:     true,
		CutNameBytes:   nameBytesMax,
		ColumnsMax:     columnsMax,
		CheckName:      checkName,
		SystemColumns:  []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"},
		IsSystemSchema: isSystemSchema,
		Locate:         locate,
	}
}

func locate(t *connect.Task) (*dbsink.Server, error) {
	server, err := postgres.ServerOf(t)
	if err != nil {
		return nil, err
	}
	open := func(ctx context.Context, o *dbsink.Options) (dbsink.Database, error) { return dial(ctx, server, o) }
	return &dbsink.Server{Database: server.Database.Text, ReadsStrings: readsStrings(t.Config), Dial: open}, nil
}

// readsStrings reports whether the user has given the driver stringtype=unspecified.
func readsStrings(c connect.Config) bool {
	_, query, _ := strings.Cut(strings.TrimSpace(c.Text("connection.url")), "?")
	return slices.Contains(strings.Split(strings.ToLower(query), "&"), "stringtype=unspecified") ||
		strings.EqualFold(c.Text("connection.stringtype"), "unspecified")
}

func quote(name string) string { return dbsink.TableName{Table: name}.String() }

func checkName(name string) error {
	if name == "" || len(name) > nameBytesMax || !utf8.ValidString(name) || strings.ContainsRune(name, 0) {
		return fmt.Errorf("%q is no name for PostgreSQL, which takes 1 to %d bytes of UTF-8", text.Clip(name, 100), nameBytesMax)
	}
	return nil
}

func isSystemSchema(name string) bool {
	return strings.HasPrefix(name, "pg_") || name == "information_schema"
}
