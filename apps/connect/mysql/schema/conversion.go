package schema

import (
	"slices"
	"strings"
)

// Converted returns the columns of t in which the statement may have changed the values of old.
func (s *Statement) Converted(old, t *Table) (columns []string) {
	for _, c := range t.Columns {
		at := old.Position(c.Name)
		for _, name := range slices.Backward(c.FormerNames) {
			if at < 0 {
				at = old.Position(name)
			}
		}
		isRefilled := slices.ContainsFunc(s.defined, func(e columnEdit) bool {
			if e.replaces == "" {
				return e.Name == c.Name && !e.isOptional
			}
			return e.Name == c.Name && e.IsGenerated
		})
		if at >= 0 && (isRefilled || !c.keepsValuesOf(&old.Columns[at], s.isStrict)) {
			columns = append(columns, c.Name)
		}
	}
	return columns
}

// keepsValuesOf reports whether every value survives the change from old. A strict session refuses
// what is out of range, but still rounds numbers and times, and cuts blanks.
func (c *Column) keepsValuesOf(old *Column, isStrict bool) bool {
	losesNull := old.IsNullable && !c.IsNullable && (!isStrict || c.Type == "timestamp")
	losesSign := c.IsUnsigned && !old.IsUnsigned && !isStrict
	losesCharacters := c.Charset != old.Charset && c.Charset != "utf8mb4" && !isStrict
	switch {
	case losesNull, losesSign, losesCharacters, c.IsAutoIncrement && !old.IsAutoIncrement:
		return false
	case c.valueBits() > 0 && old.valueBits() > 0:
		return isStrict || c.valueBits() >= old.valueBits()
	case c.Type == "varchar", c.Type == "varbinary", c.lengthBytes() > 0:
		return c.isText() == old.isText() && c.isBinary() == old.isBinary() && c.hasRoomFor(old)
	case c.Type != old.Type:
		return false
	}
	switch c.Type {
	case "enum":
		labels := slices.Sorted(slices.Values(c.Labels))
		return !slices.ContainsFunc(old.Labels, func(label string) bool {
			_, stays := slices.BinarySearch(labels, label)
			return !stays
		})
	case "set": // a value lists its labels in the column's order
		isNew := func(label string) bool { return !slices.Contains(old.Labels, label) }
		return slices.Equal(old.Labels, slices.DeleteFunc(slices.Clone(c.Labels), isNew))
	case "binary", "float", "double":
		return c.Length == old.Length && c.Scale == old.Scale
	}
	return c.Scale >= old.Scale && c.Length-c.Scale >= old.Length-old.Scale
}

// valueBits returns the bits of an integer without its sign, or 0 for another type.
func (c *Column) valueBits() int {
	bits := map[string]int{"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "bigint": 64}[c.Type]
	if bits > 0 && !c.IsUnsigned {
		return bits - 1
	}
	return bits
}

// hasRoomFor compares two columns of text, or two of bytes.
func (c *Column) hasRoomFor(old *Column) bool {
	const longest = 4
	length := int64(max(old.Length, len(strings.Join(old.Labels, ","))))
	if n := old.lengthBytes(); n > 0 {
		length = 1<<(8*n) - 1
	}
	n := c.lengthBytes()
	switch isSameEncoding := c.Charset == old.Charset || (c.Charset == "utf8mb4" && old.Charset == "utf8mb3"); {
	case n == 0:
		return length <= int64(c.Length)
	case old.lengthBytes() == 0 || !isSameEncoding:
		length *= int64(charBytes(c.Charset))
	}
	return n == longest || length < 1<<(8*n)
}
