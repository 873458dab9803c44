package capture

import (
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The kinds of cells have the letters of pgoutput.
type (
	cell  = core.Cell
	codec = core.Codec
)

// Places in the field "source".
const (
	sourceSchemaName = core.SourceOwn + iota
	sourceTable
	sourceTransaction
	sourceLSN
	_ // xmin
	sourceOrigin
	sourceOriginLSN
)

// sourceValues returns the field "source" of a transaction, without its table and its position.
func (s *sender) sourceValues(database string, at time.Time, transaction int64) (values [16]any) {
	s.events.FillSource(values[:], database, at)
	values[sourceTransaction] = transaction
	return values
}

func (s *sender) newSource(t *table, values *[16]any) *connect.Struct {
	source := s.events.NewStruct(t.Source)
	copy(source.Values, values[:])
	source.Values[sourceSchemaName] = t.boxedSchema
	source.Values[sourceTable] = t.boxedName
	return source
}
