package rows

import (
	"encoding/binary"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// TakesExact reports whether a top-level field is stored as the number of its exact text. That is
// an unsigned number, or a number such as 2 in MySQL's BOOLEAN.
// A key keeps the negative number: that is unique too, and its earlier rows are found only by it.
func (b *Builder) TakesExact(f *Field) bool {
	position, has := b.root.names.find(f.Name)
	if !has {
		return false
	}
	c := &b.root.parts[position]
	if _, isBool := f.Value.(bool); isBool {
		return f.Exact != nil && !c.isKey && isNumber(c.Type.Kind)
	}
	return cdc.IsUnsigned(f.Data, f.Exact) && !c.isKey &&
		(c.Type.Kind != spec.Long || (!c.isChosen && b.rules.mayReplace(c.ID)))
}

func exactNumber(f *Field) connect.Data {
	bits, isUnsigned := f.Value.(int64)
	if !isUnsigned {
		return connect.Data{Value: connect.Number(f.Exact)}
	}
	return connect.Data{Schema: convert.DecimalSchema(0, true),
		Value: binary.BigEndian.AppendUint64([]byte{0}, uint64(bits))}
}

// typedBoolean gives MySQL's BOOLEAN its schema if it has changed between number and boolean.
func typedBoolean(c *column, d connect.Data) connect.Data {
	switch {
	case d.Schema != nil:
	case hasKind(d.Value, spec.Boolean) && isNumber(c.Type.Kind):
		d.Schema = &connect.Schema{Type: connect.TypeBoolean}
	case hasKind(d.Value, spec.Long) && c.Type.Kind == spec.Boolean:
		d.Schema = &connect.Schema{Type: connect.TypeInt64}
	}
	return d
}
