package image

import (
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/sorted"
)

// relation is a set of pairs of names, which are found by their first name.
type relation struct{ pairs sorted.Map[bool] }

func newRelation() relation { return relation{sorted.NewMap[bool]()} }

// pairKey begins with a length, because a name can have any separator.
func pairKey(first, second string) string { return strconv.Itoa(len(first)) + ":" + first + second }

// set adds or removes a pair. The caller has unshared the map.
func (r relation) set(first, second string, isRelated bool) {
	if isRelated {
		r.pairs.Set(pairKey(first, second), true)
	} else {
		r.pairs.Delete(pairKey(first, second))
	}
}

// of returns the second names of the pairs with a first name, in order.
func (r relation) of(first string) (all []string) {
	if r.pairs.Len() == 0 {
		return nil
	}
	prefix := pairKey(first, "")
	r.pairs.Ascend(prefix, func(key string, _ bool) bool {
		second, isRelated := strings.CutPrefix(key, prefix)
		if isRelated {
			all = append(all, second)
		}
		return isRelated
	})
	return all
}
