package schema

import (
	"slices"
	"strings"
)

// Vacated returns the names of the columns that the statement drops, renames or computes anew.
func (s *Statement) Vacated(old *Table) (names []string) {
	for _, c := range old.Columns {
		isRedefined := slices.ContainsFunc(s.defined, func(e columnEdit) bool {
			return strings.EqualFold(e.replaces, c.Name) && (e.Name != c.Name || e.IsGenerated)
		})
		if isRedefined || slices.ContainsFunc(s.patches, func(p patch) bool { return p.vacates(c) }) {
			names = append(names, c.Name)
		}
	}
	return names
}

func (p patch) vacates(c Column) bool {
	name := c.Name
	if !strings.EqualFold(p.column, name) {
		return false
	}
	if p.change != nil {
		p.change(&c)
	}
	return p.change == nil || c.Name != name
}

// KeepsValues reports whether every value survives when the statement turns old into c.
func (s *Statement) KeepsValues(old, c *Column) bool { return c.keepsValuesOf(old, s.isStrict) }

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
