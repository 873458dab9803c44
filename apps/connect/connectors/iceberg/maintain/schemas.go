package maintain

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

// recentSchemas stay although they are unused, since a commit on its way can name one.
const recentSchemas = 10

// unusedSchemas returns the IDs of the schemas that no snapshot and no partitioning needs.
func unusedSchemas(m *spec.Metadata) (ids []int) {
	isUsed := map[int]bool{m.CurrentSchemaID: true}
	for _, s := range m.Snapshots {
		if s.SchemaID == nil {
			return nil
		}
		isUsed[*s.SchemaID] = true
	}
	isDropped := func(f spec.PartitionField) bool { return m.Schema().Name(f.SourceID) == "" }
	for _, p := range m.Specs {
		if slices.ContainsFunc(p.Fields, isDropped) {
			return nil
		}
	}
	for _, s := range m.Schemas[:max(len(m.Schemas)-recentSchemas, 0)] {
		if !isUsed[s.ID] {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// schemaRemover removes the unused schemas of a table that the sink has created.
type schemaRemover struct {
	// isOff is also set once the catalog has refused, as those before Iceberg 1.9 do.
	isOff bool
}

func (r *schemaRemover) run(ctx context.Context, t *table.Table, _ time.Time) (hasMore bool, err error) {
	m := t.Metadata()
	ids := unusedSchemas(m)
	if p, _ := policyOf(t); r.isOff || t.IsAside() || !p.collects || len(ids) < expiredMin {
		return false, nil
	}
	err = t.Commit(ctx, table.Change{Updates: []spec.Update{spec.RemoveSchemas(ids)},
		Requirements: append(assertOtherRefs(t), spec.AssertCurrentSchema(m.CurrentSchemaID))})
	r.isOff = len(t.Metadata().Schemas) >= len(m.Schemas) && !errors.Is(err, catalog.ErrConflict)
	return false, err
}
