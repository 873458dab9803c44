package rows

import (
	"encoding/binary"

	"github.com/troupe-broker/troupe/apps/connect/cdc"
	"github.com/troupe-broker/troupe/apps/connect/convert"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// TakesExact reports whether a top-level field is stored as the unsigned number of its exact text.
// A key keeps the negative number: that is unique too, and its earlier rows are found only by it.
func (b *Builder) TakesExact(f *Field) bool {
	position, has := b.root.names.find(f.Name)
	if !has || b.rules.CoercesValues || !cdc.IsUnsigned(f.Data, f.Exact) {
		return false
	}
	c := &b.root.parts[position]
	return !c.isKey && (c.Type.Kind != spec.Long || (!c.isChosen && b.rules.mayReplace(c.ID)))
}

func unsignedDecimal(bits int64) connect.Data {
	return connect.Data{Schema: convert.DecimalSchema(0, true),
		Value: binary.BigEndian.AppendUint64([]byte{0}, uint64(bits))}
}
