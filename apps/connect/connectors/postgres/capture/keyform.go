package capture

import (
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
)

// moneyOID is that of a built-in type, and firstUserOID follows all of those.
const moneyOID, firstUserOID = 790, 16384

// keySchemaOf returns 0 without a key.
func keySchemaOf(attributes []attribute) (hash uint32) {
	for _, a := range attributes {
		if a.Key != "" {
			hash = checksum(hash, a.Name, a.Type, a.Key, a.labels)
		}
	}
	return hash
}

// keyFormOf returns 0 without a key. Integers and texts keep their values when they are widened.
func keyFormOf(attributes []attribute) (hash uint32) {
	for place, a := range attributes {
		switch {
		case a.Key == "":
		case a.Type == pgtype.Int2OID, a.Type == pgtype.Int4OID, a.Type == pgtype.Int8OID:
			hash = checksum(hash, place, a.Name, " integer")
		case a.Type == pgtype.TextOID, a.Type == pgtype.VarcharOID:
			hash = checksum(hash, place, a.Name, " text")
		default:
			hash = checksum(hash, place, a.Name, a.Type, a.Modifier)
		}
	}
	return hash
}

// keyForm is keyFormOf with the settings that change the keys or the partitions of a table. Their
// defaults leave it as it is.
func (o *options) keyForm(t *listed) uint32 {
	hash, names := keyFormOf(t.attributes), o.keyNames(t)
	if slices.ContainsFunc(o.Keys, func(k core.CustomKey) bool { return k.Table.Match(t.String()) }) {
		hash = checksum(hash, names)
	}
	if len(names) > 0 && o.Text("key.partitioning") == "bytes" {
		hash = checksum(hash, "bytes")
	}
	for _, mode := range []struct {
		setting, usual string
		types          []uint32
	}{
		{"decimal.handling.mode", "precise", []uint32{pgtype.NumericOID, moneyOID}},
		{cdc.MoneyDigits, "2", []uint32{moneyOID}},
		{cdc.TimeMode, "adaptive", []uint32{pgtype.DateOID, pgtype.TimeOID, pgtype.TimestampOID}},
		{"interval.handling.mode", "numeric", []uint32{pgtype.IntervalOID}},
		{cdc.BinaryMode, "bytes", []uint32{pgtype.ByteaOID}},
	} {
		mayDepend := func(a attribute) bool {
			mayBeDomain := a.Type >= firstUserOID && a.labels == nil
			return slices.Contains(names, a.Name) && (mayBeDomain || slices.Contains(mode.types, a.Type))
		}
		if value := o.Text(mode.setting); value != mode.usual && slices.ContainsFunc(t.attributes, mayDepend) {
			hash = checksum(hash, mode.setting, value)
		}
	}
	return hash
}

// keyChanges returns a change after which a row's delete has another key than its older events.
func keyChanges(old, next layout, t *listed) []core.Change {
	isRelabeled := slices.ContainsFunc(t.attributes, func(a attribute) bool { return a.Key != "" && old.Enums[a.Type].isRenamed(a.labels) })
	switch {
	case isRelabeled, old.KeyForm != 0 && old.KeyForm != next.KeyForm:
		return []core.Change{core.KeyChanged.Because(core.OtherKeyForm)}
	case old.KeySchema != 0 && old.KeySchema != next.KeySchema:
		return []core.Change{core.KeyRedeclared.Because(core.OtherKeySchema)}
	case t.hasKey() && old.KeyVersions != 0 && old.KeyVersions != next.KeyVersions && old.Files != next.Files &&
		old.Key.OID != 0 && old.Key.OID != next.Key.OID:
		return []core.Change{core.KeyChanged.Because("the key was rewritten, so USING may have changed it")}
	}
	return nil
}
