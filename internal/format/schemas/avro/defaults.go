package avro

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// convertFloatDefault turns the default of a float or double into a number if it is a string that
// Java's parseDouble accepts.
func convertFloatDefault(f *field) {
	if f.byDefault == nil || f.byDefault.kind != jsonString || f.typ == nil || !f.typ.isFloat() {
		return
	}
	text := strings.TrimFunc(f.byDefault.text, func(r rune) bool { return r <= ' ' })
	unsigned := strings.TrimLeft(text, "+-")
	if len(text) > numberBytesMax || len(text) > len(unsigned)+1 || unsigned == "" || strings.Contains(text, "_") {
		return
	}
	switch last := len(text) - 1; {
	case unsigned == "NaN":
		text = unsigned
	case unsigned == "Infinity":
	case !strings.Contains("0123456789.", unsigned[:1]):
		return
	case strings.Contains("fFdD", text[last:]):
		text = text[:last]
	}
	if number, err := strconv.ParseFloat(text, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		*f.byDefault = javaFloat(number, 64)
	}
}

func (n *node) isFloat() bool { return n.kind == kindFloat || n.kind == kindDouble }

// checkDefaults checks the defaults of the records in a text.
func checkDefaults(records []*node, textBytes int) error {
	// A value is tried on each branch of a union, which nested unions could make exponential.
	budget := format.NewBudget(100_000 + 8*textBytes)
	for _, record := range records {
		for _, f := range record.fields {
			if f.byDefault == nil || f.typ.isFloat() && isNonFiniteName(f.byDefault.text) || isValidDefault(f.typ, f.byDefault, budget) {
				continue
			}
			place := scope{record: record.pathName, field: f.name}
			if !budget.Spend(0) {
				return place.errorf("the default is too complex to check")
			}
			if f.byDefault.kind == jsonNull {
				return place.errorf(`the default is null, which %s does not allow: use a union with "null"`, describe(f.typ))
			}
			return place.errorf("the default is %s that does not fit %s", f.byDefault.kind, describe(f.typ))
		}
	}
	return nil
}

// isValidDefault follows Java, which takes any string for an enum or a fixed, any branch of a
// union, and ignores unknown fields.
func isValidDefault(n *node, v *value, budget *format.Budget) bool {
	if !budget.Spend(1) {
		return false
	}
	switch n.kind {
	case kindUnion:
		return slices.ContainsFunc(n.children, func(branch *node) bool { return isValidDefault(branch, v, budget) })
	case kindInt, kindLong:
		_, ok := v.integer(n.bits())
		return ok
	}
	if v.kind != plainKinds[n.kind] || !budget.Spend(len(v.items)) {
		return false
	}
	required := 0
	for i := range v.items {
		item := &v.items[i]
		if typ := n.typeOfItem(item); typ != nil && !isValidDefault(typ, item, budget) {
			return false
		}
		if at, ok := n.index[item.key]; ok && n.fields[at].byDefault == nil {
			required++
		}
	}
	return required == n.required
}

// bits returns the width of a number.
func (n *node) bits() int {
	if n.kind == kindInt || n.kind == kindFloat {
		return 32
	}
	return 64
}

// typeOfItem returns the type for an item in a value of an array, map or record. It returns nil if
// there is none.
func (n *node) typeOfItem(item *value) *node {
	switch n.kind {
	case kindArray, kindMap:
		return n.children[0]
	case kindRecord:
		if at, ok := n.index[item.key]; ok {
			return n.fields[at].typ
		}
	}
	return nil
}

// normalizeDefault gives the numbers in a default the form of their type, such as 1.0 for 1.
func normalizeDefault(n *node, v value) value {
	if n.kind == kindUnion && len(n.children) > 0 {
		n = n.children[0]
	}
	if n.isFloat() && v.kind == jsonNumber {
		if number, err := strconv.ParseFloat(v.text, n.bits()); err == nil {
			v.text = javaFloat(number, n.bits()).text
		}
	}
	v.items = slices.Clone(v.items)
	for i := range v.items {
		if typ := n.typeOfItem(&v.items[i]); typ != nil {
			v.items[i] = normalizeDefault(typ, v.items[i])
		}
	}
	return v
}
