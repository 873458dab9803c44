package avro

import (
	"iter"
	"slices"
)

// plainKinds has the kind of JSON for each type without a logical one.
var plainKinds = [...]valueKind{
	kindNull: jsonNull, kindBoolean: jsonBoolean,
	kindInt: jsonNumber, kindLong: jsonNumber, kindFloat: jsonNumber, kindDouble: jsonNumber,
	kindBytes: jsonString, kindString: jsonString, kindEnum: jsonString, kindFixed: jsonString,
	kindArray: jsonArray, kindRecord: jsonObject, kindMap: jsonObject,
}

// jsonKinds returns the kind of JSON that the values of a type usually have, and another kind that
// some have: NaN is a string, and a timestamp can be a number.
func (n *node) jsonKinds() (usual, other valueKind) {
	plain := plainKinds[n.kind]
	switch {
	case n.isFloat():
		return plain, jsonString
	case n.logical.isTemporal():
		return jsonString, plain
	case n.logical.isDecimal():
		return jsonNumber, plain
	case n.logical.kind == logicalDuration:
		return jsonObject, plain
	}
	return plain, plain
}

// choice decides how JSON shows the values of a union. A value stands alone if its kind of JSON
// implies the branch. Otherwise it has the wrapper of Avro's JSON encoding: {"long": 1}.
type choice struct {
	// tried has the positions of the branches, in the order in which a value is tried on them.
	tried []int
	// usual counts the branches for each usual kind of JSON, up to 2.
	usual [jsonObject + 1]uint8
}

func newChoice(union *node) choice {
	var c choice
	for i, branch := range union.children {
		c.tried = append(c.tried, i)
		usual, _ := branch.jsonKinds()
		c.usual[usual] = min(c.usual[usual]+1, 2)
	}
	slices.SortStableFunc(c.tried, func(a, b int) int { return tolerance(union.children[a]) - tolerance(union.children[b]) })
	return c
}

// tolerance orders types by how readily they take a value, and change it. An integer belongs into a
// long and not into a float, and a symbol into its enum and not into a string.
func tolerance(n *node) int {
	switch {
	case n.logical.kind != logicalNone:
		return 1
	case n.kind == kindDouble, n.kind == kindString, n.kind == kindMap:
		return 2
	case n.kind == kindFloat, n.kind == kindBytes, n.kind == kindFixed:
		return 3
	}
	return 0
}

// candidates yields the branches that a value could be meant for, the likeliest first. It yields
// each with the value, or with the content if the value may be a wrapper.
func candidates(union *node, v *value, isDefault bool) iter.Seq2[int, *value] {
	return func(yield func(int, *value) bool) {
		if isDefault {
			for index, branch := range union.children {
				if plainKinds[branch.kind] == v.kind && !yield(index, v) {
					return
				}
			}
			return
		}
		var content *value
		if v.kind == jsonObject && len(v.items) == 1 {
			content = &v.items[0]
			if index, ok := union.index[content.key]; ok && !yield(index, content) {
				return
			}
		}
		for _, index := range union.tried {
			if usual, _ := union.children[index].jsonKinds(); v.kind == usual && !yield(index, v) {
				return
			}
		}
		for _, index := range union.tried {
			branch := union.children[index]
			if usual, other := branch.jsonKinds(); v.kind != usual && v.kind == other && !yield(index, v) {
				return
			}
			if content != nil && branch.name.space != "" && branch.name.simple == content.key && !yield(index, content) {
				return
			}
		}
	}
}

// implies reports whether a kind of JSON identifies a branch of a union.
func implies(union, branch *node, kind valueKind) bool {
	if usual, _ := branch.jsonKinds(); usual == kind {
		return union.usual[kind] == 1
	}
	return len(union.children)-int(union.usual[jsonNull]) == 1
}
