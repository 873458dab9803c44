package capture

import (
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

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
	for _, a := range attributes {
		switch {
		case a.Key == "":
		case a.Type == pgtype.Int2OID, a.Type == pgtype.Int4OID, a.Type == pgtype.Int8OID:
			hash = checksum(hash, a.Name, " integer")
		case a.Type == pgtype.TextOID, a.Type == pgtype.VarcharOID:
			hash = checksum(hash, a.Name, " text")
		default:
			hash = checksum(hash, a.Name, a.Type, a.Modifier)
		}
	}
	return hash
}

// compareKeys reports a change after which a row's delete has another key than its older events.
func (s *source) compareKeys(old, next layout, t *listed) {
	isRelabeled := slices.ContainsFunc(t.attributes, func(a attribute) bool { return a.Key != "" && old.Enums[a.Type].isRenamed(a.labels) })
	switch {
	case isRelabeled, old.KeyForm != 0 && old.KeyForm != next.KeyForm:
		s.warnStale(t.String(), "the key has another form, so rows can stay under their old keys")
	case old.KeySchema != 0 && old.KeySchema != next.KeySchema:
		s.warnStale(t.String(), "only if its topic is compacted: the key has another schema, so tombstones miss older records")
	}
}
