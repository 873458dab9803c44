// Package postgres has what the source and the sink for PostgreSQL share: connections and
// names. It has no stable API.
package postgres

import "github.com/troupe-broker/troupe/apps/connect/database/jdbc"

// OffsetsTable is that of the sink.
const OffsetsTable = jdbc.OffsetsTable
