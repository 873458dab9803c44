package spec

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// firstPartitionID is the id of a table's first partition field.
const firstPartitionID = 1000

// PartitionSpec is a version of a table's partitioning.
type PartitionSpec struct {
	ID     int              `json:"spec-id"`
	Fields []PartitionField `json:"fields"`
}

// PartitionField derives one value of a partition from a column.
type PartitionField struct {
	SourceID  int    `json:"source-id"`
	FieldID   int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

// MarshalJSON implements json.Marshaler. The fields are never null.
func (s PartitionSpec) MarshalJSON() ([]byte, error) {
	return json.Marshal(object{"spec-id": s.ID, "fields": append([]PartitionField{}, s.Fields...)})
}

// ParsePartitionSpec reads a text such as "region, day(ts), bucket(id, 8)". Without a schema it
// only checks the syntax.
func ParsePartitionSpec(text string, schema *Schema) (*PartitionSpec, error) {
	s := &PartitionSpec{}
	for _, term := range splitTerms(text) {
		f, column, err := parseTerm(term)
		if err != nil {
			return nil, err
		}
		f.FieldID = firstPartitionID + len(s.Fields)
		if slices.ContainsFunc(s.Fields, func(other PartitionField) bool { return other.Name == f.Name }) {
			return nil, fmt.Errorf("the partition field %q is listed twice", f.Name)
		}
		if schema != nil {
			source := schema.Find(column)
			if source == nil {
				return nil, fmt.Errorf("there is no column %q to partition by", column)
			}
			f.SourceID = source.ID
			for f.Name != column && schema.Find(f.Name) != nil { // catalogs refuse another column's name
				f.Name += "_"
			}
		}
		s.Fields = append(s.Fields, f)
	}
	if schema == nil {
		return s, nil
	}
	_, err := NewPartitioner(s, schema)
	return s, err
}

// splitTerms splits at the commas outside parentheses.
func splitTerms(text string) (terms []string) {
	term := ""
	for part := range strings.SplitSeq(text, ",") {
		term += part
		if strings.Count(term, "(") > strings.Count(term, ")") {
			term += ","
			continue
		}
		terms = append(terms, strings.TrimSpace(term))
		term = ""
	}
	return slices.DeleteFunc(append(terms, strings.TrimSuffix(term, ",")), func(t string) bool { return t == "" })
}

func parseTerm(term string) (f PartitionField, column string, err error) {
	name, rest, isCall := strings.Cut(term, "(")
	if !isCall {
		return PartitionField{Name: term, Transform: "identity"}, term, nil
	}
	name = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(name)), "s")
	rest, isClosed := strings.CutSuffix(rest, ")")
	column, parameter, hasParameter := strings.Cut(rest, ",")
	column, parameter = strings.TrimSpace(column), strings.TrimSpace(parameter)
	if _, err := strconv.Atoi(parameter); hasParameter && err != nil { // Spark has the number first
		column, parameter = parameter, column
	}
	width, err := strconv.ParseInt(parameter, 10, 32)
	hasWidth := err == nil && width > 0
	switch {
	case !isClosed, column == "":
	case name == "identity" && !hasParameter:
		return PartitionField{Name: column, Transform: name}, column, nil
	case slices.Contains([]string{"year", "month", "day", "hour"}, name) && !hasParameter:
		return PartitionField{Name: column + "_" + name, Transform: name}, column, nil
	case name == "bucket" && hasWidth:
		return PartitionField{Name: column + "_bucket", Transform: fmt.Sprintf("bucket[%d]", width)}, column, nil
	case name == "truncate" && hasWidth:
		return PartitionField{Name: column + "_trunc", Transform: fmt.Sprintf("truncate[%d]", width)}, column, nil
	}
	return f, "", fmt.Errorf("cannot partition by %q: use a column's name, year(column), month(column), day(column), "+
		"hour(column), bucket(column, 16) or truncate(column, 4)", term)
}

// Partitioner finds the partitions of rows. It is safe for concurrent use.
type Partitioner struct {
	fields []boundField
}

// boundField is a partition field with the type and the place of its column.
type boundField struct {
	PartitionField
	transform
	path []int
}

// NewPartitioner binds a spec to the schema of the rows.
func NewPartitioner(s *PartitionSpec, schema *Schema) (*Partitioner, error) {
	p, err := bind(s, []*Schema{schema})
	if err != nil {
		return nil, err
	}
	for _, f := range p.fields {
		// Iceberg 1.12 for Java expects a length before such a value, which no other reader accepts.
		if f.name == "identity" && f.source.Kind == Fixed {
			return nil, fmt.Errorf("partition field %q: engines disagree on the type fixed: use bucket", f.Name)
		}
	}
	return p, nil
}

// bind takes each column from the last schema that has it.
func bind(s *PartitionSpec, schemas []*Schema) (*Partitioner, error) {
	p := &Partitioner{}
	for _, f := range s.Fields {
		var source *Field
		var path []int
		for i := len(schemas) - 1; i >= 0 && source == nil; i-- {
			source, path = schemas[i].Field(f.SourceID)
		}
		if source == nil && f.Transform == "void" {
			source, path = &Field{Type: Type{Kind: Int}}, []int{}
		}
		if path == nil {
			return nil, fmt.Errorf("the column of the partition field %q is missing, or within a list or map", f.Name)
		}
		t, err := newTransform(f.Transform, source.Type)
		if err != nil {
			return nil, fmt.Errorf("partition field %q: %w", f.Name, err)
		}
		p.fields = append(p.fields, boundField{f, t, path})
	}
	return p, nil
}

// Partition appends the values of a row's partition to dst.
func (p *Partitioner) Partition(dst, row []any) []any {
	for i := range p.fields {
		f := &p.fields[i]
		dst = append(dst, f.apply(ValueAt(row, f.path)))
	}
	return dst
}

// Check returns an error if a manifest cannot hold a partition. Rounding down can give a decimal
// more digits than its type has.
func (p *Partitioner) Check(partition []any) error {
	if len(partition) != len(p.fields) {
		return fmt.Errorf("a partition has %d values, and its spec has %d", len(partition), len(p.fields))
	}
	for i, v := range partition {
		if v == nil {
			continue
		}
		f := &p.fields[i]
		if err := f.result.Check(Promote(f.result, v)); err != nil {
			return fmt.Errorf("partition field %q: %w", f.Name, err)
		}
	}
	return nil
}

// Path returns a partition's directory, such as "region=eu/ts_day=2026-01-31", or "". It is only
// for people, so partitions may share one. It is short and needs no escaping in any store.
func (p *Partitioner) Path(partition []any) string {
	const levelsMax = 6
	var parts []string
	for i, f := range p.fields[:min(len(p.fields), len(partition), levelsMax)] {
		parts = append(parts, pathText(f.Name)+"="+pathText(f.format(partition[i])))
	}
	return strings.Join(parts, "/")
}

func pathText(text string) string {
	const charactersMax = 48
	return strings.Trim(strings.Map(func(r rune) rune {
		if isWordCharacter(r) || r == '-' || r == '.' {
			return r
		}
		return '_'
	}, truncateText(text, charactersMax)), ".")
}

func isWordCharacter(r rune) bool {
	return r == '_' || (r >= '0' && r <= '9') || (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
}

// AppendPartitionKey appends bytes that identify a partition within its table.
func AppendPartitionKey(dst []byte, specID int, partition []any) []byte {
	dst = binary.AppendVarint(dst, int64(specID))
	for _, v := range partition {
		dst = AppendKey(dst, Type{}, v) // decimals of partitions are always trimmed
	}
	return dst
}
