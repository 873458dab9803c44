package tablediff

import (
	"context"
	"fmt"

	iceberg "github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/tableread"
	mysql "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/tableread"
	postgres "github.com/troupe-broker/troupe/apps/connect/connectors/postgres/tableread"
	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

func openDatabase(ctx context.Context, a *tableaddress.Address) (stored.Database, error) {
	if a.Kind == tableaddress.Postgres {
		server, err := a.Postgres()
		if err != nil {
			return nil, err
		}
		return postgres.Open(ctx, server)
	}
	server, err := a.MySQL()
	if err != nil {
		return nil, err
	}
	return mysql.Open(ctx, server)
}

func openTarget(ctx context.Context, a *tableaddress.Address) (stored.Reader, error) {
	if !a.IsIceberg() {
		return openDatabase(ctx, a)
	}
	catalog, err := a.OpenCatalog()
	if err != nil {
		return nil, fmt.Errorf("TARGET: %w", err)
	}
	reader := iceberg.Reader{Catalog: catalog}
	if catalog.IsDirectory() { // its check is for writers
		return reader, nil
	}
	if err := catalog.Check(ctx); err != nil {
		reader.Close()
		return nil, fmt.Errorf("TARGET: %w", err)
	}
	return reader, nil
}
