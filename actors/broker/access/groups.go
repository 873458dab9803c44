package access

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/claim"
)

// Groups are the groups in the token of one login. They never change, so the pointer identifies the
// login in a cache of decisions. Nil has none.
//
// An allow needs certain membership, and a deny only possible membership. So doubt never lets a
// client in.
type Groups struct {
	// names are certain. They are sorted, and each is there once.
	names []string
	// shortNames are the sorted other names of those that have one.
	shortNames []string
	// possible are the sorted names of further groups that the login may be in.
	possible []string
}

const (
	// anyGroup is the possible group of a login whose groups are unknown. No group has this name.
	anyGroup = ""
	// possibleMark begins the encoded name of a possible group. No ACL has a zero byte, so an older
	// node matches nothing by such a name.
	possibleMark = "\x00"
)

// NewGroups returns nil if there are no names. It also reads the result of Encode.
func NewGroups(names []string) *Groups {
	if len(names) == 0 {
		return nil
	}
	g := &Groups{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if possible, isPossible := strings.CutPrefix(name, possibleMark); isPossible {
			g.possible = append(g.possible, possible)
			continue
		}
		g.names = append(g.names, name)
		if short := claim.ShortName(name); short != name {
			g.shortNames = append(g.shortNames, short)
		}
	}
	return g
}

// UnknownGroups returns the groups of a login that may be in any.
func UnknownGroups() *Groups { return &Groups{possible: []string{anyGroup}} }

// GroupsOfToken returns the groups in a claim of a signed token. They are unknown if the token
// lacks the claim. A single text with blanks can be one name or several, so each word is possible.
func GroupsOfToken(claims claim.Set, name string) (*Groups, error) {
	names, err := claims.Groups(name)
	value := claims.Find(name)
	switch {
	case err != nil:
		return nil, err
	case value == nil:
		return UnknownGroups(), nil
	}
	text, _ := value.(string)
	for word := range strings.FieldsSeq(text) {
		if word != text && word != "/" {
			names = append(names, possibleMark+word, possibleMark+claim.ShortName(word))
		}
	}
	return NewGroups(names), nil
}

// Names returns the sorted names of the certain groups. The caller does not change them.
func (g *Groups) Names() []string {
	if g == nil {
		return nil
	}
	return g.names
}

// Encode returns the certain and the possible groups, for another node or for storage.
func (g *Groups) Encode() []string {
	if g == nil {
		return nil
	}
	all := slices.Clone(g.names)
	for _, name := range g.possible {
		all = append(all, possibleMark+name)
	}
	return all
}

// AreUnknown reports whether the login may be in any group.
func (g *Groups) AreUnknown() bool {
	return g != nil && len(g.possible) > 0 && g.possible[0] == anyGroup
}

// AreNeeded reports whether the login could escape a deny if it acted without its groups.
func (g *Groups) AreNeeded(img *image.Image) bool {
	if !g.AreUnknown() {
		return g != nil
	}
	for rule := range img.ACLs() {
		if g.match(rule) {
			return true
		}
	}
	return false
}

// NeedsGroups is AreNeeded for something that outlasts the login. A node that reads groups accepts
// new denies for them at any time.
func (p *Policy) NeedsGroups(img *image.Image, g *Groups) bool {
	return (g.AreUnknown() && p.ReadsGroups()) || g.AreNeeded(img)
}

// match reports whether a rule is for a group, and applies to the login.
func (g *Groups) match(a *message.ACL) bool {
	name, isGroup := strings.CutPrefix(a.Principal, message.GroupPrefix)
	if g == nil || !isGroup {
		return false
	}
	return g.has(name) || (a.Permission == kmsg.ACLPermissionTypeDeny && (g.AreUnknown() || contains(g.possible, name)))
}

// has reports whether the login is certainly in a group.
func (g *Groups) has(name string) bool {
	return contains(g.names, name) || contains(g.shortNames, name)
}

func contains(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}
