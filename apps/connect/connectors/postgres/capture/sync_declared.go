package capture

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// typeUse is a type as a column or another type uses it.
type typeUse struct {
	Field     string `json:"field"`
	Type      uint32 `json:"type"`
	Modifier  int32  `json:"modifier"`
	Collation uint32 `json:"collation"`
}

// declaredSQL describes each [typeUse] of $1, with the uses within it. The column with the locale
// of a collation has had three names.
const declaredSQL = `SELECT coalesce(json_agg(json_build_object('field', field, 'modifier', modifier,
		'schema', (SELECT nspname FROM pg_namespace WHERE oid = t.typnamespace), 'name', t.typname,
		'array', t.oid <> used.oid, 'extension', extname,
		'kind', CASE WHEN t.oid < 16384 THEN '' WHEN extname IS NOT NULL THEN 'extension'
			WHEN t.typtype = 'e' THEN 'enum' WHEN t.typtype = 'd' THEN 'domain'
			WHEN t.typtype = 'c' THEN
				(SELECT CASE relkind WHEN 'c' THEN 'composite' ELSE 'row' END FROM pg_class WHERE oid = t.typrelid)
			WHEN t.typtype = 'r' THEN (SELECT 'range' FROM pg_range JOIN pg_opclass o ON o.oid = rngsubopc
				WHERE rngtypid = t.oid AND rngcanonical = 0 AND opcdefault
					AND rngcollation = (SELECT typcollation FROM pg_type WHERE oid = rngsubtype)) END,
		'collation', (SELECT json_build_object('schema', nspname, 'name', collname, 'loose', NOT collisdeterministic,
				'icu_locale', CASE WHEN collprovider = 'i' AND facts ->> 'collicurules' IS NULL THEN
					coalesce(facts ->> 'colllocale', facts ->> 'colliculocale', facts ->> 'collcollate') END)
			FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace, to_jsonb(c) facts
			WHERE c.oid = u."collation" AND c.oid <> used.typcollation),
		'labels', (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid),
		'uses', (SELECT json_agg(part ORDER BY attnum) FROM (
			SELECT attnum, attname AS field, atttypid::int8 AS type, atttypmod AS modifier,
				attcollation::int8 AS "collation"
			FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0 AND NOT attisdropped
			UNION ALL SELECT 0, '', t.typbasetype::int8, t.typtypmod, t.typcollation::int8 WHERE t.typtype = 'd'
			UNION ALL SELECT 0, '', rngsubtype::int8, -1, 0 FROM pg_range WHERE rngtypid = t.oid
			UNION ALL SELECT 0, '', rngtypid::int8, -1, 0 FROM pg_range r
			WHERE t.typtype = 'm' AND t.oid >= 16384 AND (to_jsonb(r) ->> 'rngmultitypid')::oid = t.oid) part)
	) ORDER BY place), '[]')::text
	FROM ROWS FROM (json_to_recordset($1::text::json) AS (field text, type oid, modifier int, "collation" oid))
			WITH ORDINALITY u(field, type, modifier, "collation", place)
		LEFT JOIN pg_type used ON used.oid = u.type
		LEFT JOIN pg_type t ON t.oid = CASE WHEN used.typinput = 'array_in'::regproc THEN used.typelem ELSE used.oid END
		LEFT JOIN LATERAL (SELECT extname FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
			WHERE classid = 'pg_type'::regclass AND objid = t.oid AND deptype = 'e') x ON true`

// declareTypes gives the columns of a shape their [tablesync.Declared] types. A masked column gets
// none, since its values need not fit that type.
func (d *database) declareTypes(ctx context.Context, t *table, shape *tablesync.Shape) error {
	var collations map[int]uint32
	err := d.scan(ctx, `SELECT coalesce(json_object_agg(attnum, attcollation::int8), '{}') FROM pg_attribute
		WHERE attrelid = $1`, []any{t.oid}, &collations)
	if err != nil {
		return err
	}
	var uses []typeUse
	for _, i := range t.Fields {
		c := &t.columns[i]
		uses = append(uses, typeUse{Type: c.typeOID, Modifier: c.modifier, Collation: collations[c.number]})
	}
	all, err := d.readDeclared(ctx, uses)
	for place := range all {
		if !t.columns[t.Fields[place]].IsMasked() {
			shape.Columns[place].Declared = &all[place]
		}
	}
	return err
}

// readDeclared returns a type without a name for a type that has just been dropped.
func (d *database) readDeclared(ctx context.Context, uses []typeUse) (all []tablesync.Declared, err error) {
	texts, err := d.describeUses(ctx, uses)
	if err != nil {
		return nil, fmt.Errorf("the types cannot be read: %w", err)
	}
	var found []struct {
		tablesync.Declared
		Uses []typeUse
	}
	if err := json.Unmarshal(encodeState(texts), &found); err != nil {
		return nil, err
	}
	for _, t := range found {
		isMultirange := t.Kind == tablesync.Given && t.Uses != nil && t.Schema != "pg_catalog"
		if t.Kind == tablesync.Domain || t.Kind == tablesync.Composite || t.Kind == tablesync.Range || isMultirange {
			t.Parts, err = d.readDeclared(ctx, append([]typeUse{}, t.Uses...))
		}
		if err != nil {
			return nil, err
		}
		all = append(all, t.Declared)
	}
	return all, nil
}

// describeUses returns the JSON for each use. Built-in types and collations never change, so a
// table that has only known ones needs no query.
func (d *database) describeUses(ctx context.Context, uses []typeUse) (texts []json.RawMessage, err error) {
	const firstUserOID, knownMax = 16384, 1000
	for _, use := range uses {
		if text, isKnown := d.builtinUses[use]; isKnown {
			texts = append(texts, text)
		}
	}
	if len(texts) == len(uses) {
		return texts, nil
	}
	var all string
	if err := d.scan(ctx, declaredSQL, []any{string(encodeState(uses))}, &all); err != nil {
		return nil, err
	}
	texts = nil
	if err := json.Unmarshal([]byte(all), &texts); err != nil || len(texts) != len(uses) {
		return nil, cmp.Or(err, errMalformed)
	}
	if d.builtinUses == nil || len(d.builtinUses) > knownMax {
		d.builtinUses = map[typeUse]json.RawMessage{}
	}
	for i, use := range uses {
		if use.Type < firstUserOID && use.Collation < firstUserOID {
			d.builtinUses[use] = texts[i]
		}
	}
	return texts, nil
}
