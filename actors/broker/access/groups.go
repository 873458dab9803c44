package access

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/claim"
)

// Groups are the groups in the signed token of one login. They never change, so the pointer
// identifies the login in a cache of decisions. Nil has none.
type Groups struct {
	// names are sorted, and each is there once.
	names []string
	// shortNames are the sorted other names of those that have one.
	shortNames []string
}

// NewGroups returns nil if there are no names.
func NewGroups(names []string) *Groups {
	if len(names) == 0 {
		return nil
	}
	g := &Groups{names: slices.Compact(slices.Sorted(slices.Values(names)))}
	for _, name := range g.names {
		if short := claim.ShortName(name); short != name {
			g.shortNames = append(g.shortNames, short)
		}
	}
	return g
}

// Names returns the sorted names. The caller does not change them.
func (g *Groups) Names() []string {
	if g == nil {
		return nil
	}
	return g.names
}

// include reports whether a rule's principal is one of the groups.
func (g *Groups) include(principal string) bool {
	name, isGroup := strings.CutPrefix(principal, message.GroupPrefix)
	if g == nil || !isGroup {
		return false
	}
	_, hasName := slices.BinarySearch(g.names, name)
	_, hasShortName := slices.BinarySearch(g.shortNames, name)
	return hasName || hasShortName
}
