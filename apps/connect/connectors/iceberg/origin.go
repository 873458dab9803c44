package iceberg

import (
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

const (
	// originProperty shows who has created a table, and so whether the sink may cut its history.
	originProperty          = "troupe.origin"
	originSink, originOther = "sink", "other"
	// manySnapshots make about 7 MB of metadata, which every commit and every query reads.
	manySnapshots = 10_000
)

// origin returns the value for originProperty. A table of a release without that property counts as
// the sink's if its history begins with a commit of this connector.
func (t *target) origin() string {
	m := t.table.Metadata()
	if stored := m.Properties[originProperty]; stored != "" {
		return stored
	}
	if line := table.Ancestors(m, t.table.Snapshot()); len(line) > 0 && t.table.IsOwn(line[len(line)-1].ManifestList) {
		return originSink
	}
	return originOther
}

// checkSnapshots returns a warning for a table whose snapshots nothing expires, or too late.
func (t *target) checkSnapshots() error {
	if t.table == nil || len(t.table.Metadata().Snapshots) < manySnapshots {
		return nil
	}
	return inTable(t.name, fmt.Errorf("it has over %d snapshots, and cannot be loaded with 128 MiB of metadata: "+
		"expire them, or set history.expire.max-snapshot-age-ms and %s=true", manySnapshots, maintainSetting))
}
