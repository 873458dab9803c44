package rights

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// Renames maps principals of the source to those of this cluster.
type Renames map[string]string

// Check refuses renames that would give one principal the rights of several.
func (r Renames) Check() error {
	taken := map[string]string{}
	for _, old := range slices.Sorted(maps.Keys(r)) {
		for _, principal := range []string{old, r[old]} {
			if _, name, _ := strings.Cut(principal, ":"); name == "" || name == "*" {
				return fmt.Errorf("%q is not the name of one user", principal)
			}
		}
		if other := taken[r[old]]; other != "" {
			return fmt.Errorf("%s and %s are both renamed to %s, which would get the rights of both",
				other, old, r[old])
		}
		taken[r[old]] = old
	}
	return nil
}

// Inverse returns the renames for the way back.
func (r Renames) Inverse() Renames {
	back := make(Renames, len(r))
	for old, next := range r {
		back[next] = old
	}
	return back
}

// Principal returns a principal's name in this cluster.
func (r Renames) Principal(principal string) string { return cmp.Or(r[principal], principal) }

// User is Principal for a name without its type.
func (r Renames) User(name string) string {
	return strings.TrimPrefix(r.Principal("User:"+name), "User:")
}

// ACLs returns renamed copies.
func (r Renames) ACLs(all []message.ACL) (renamed []message.ACL) {
	for _, a := range all {
		a.Principal = r.Principal(a.Principal)
		if a.ResourceType == kmsg.ACLResourceTypeUser && NamesOne(a) {
			a.Name = r.Principal(a.Name)
		}
		renamed = append(renamed, a)
	}
	return renamed
}

// Merged returns the principals that would get the ACLs of two of the source's.
func (r Renames) Merged(source []message.ACL) (merged []string) {
	has := map[string]bool{}
	for _, a := range source {
		has[a.Principal] = true
	}
	for old, next := range r {
		if has[old] && has[next] && r[next] == "" {
			merged = append(merged, next)
		}
	}
	slices.Sort(merged)
	return merged
}

// ParseRename returns the principals in OLD=NEW. Either can be the name in a certificate.
func ParseRename(pair string) (old, next string, err error) {
	var splits []int
	for i, c := range pair {
		if c == '=' && isName(pair[:i]) && isName(pair[i+1:]) {
			splits = append(splits, i)
		}
	}
	if at := strings.Index(pair, "=User:"); at > 0 {
		splits = []int{at}
	}
	if len(splits) != 1 {
		return "", "", errors.New("write OLD=NEW, or OLD=User:NEW if a name contains =")
	}
	old, next = principalOf(pair[:splits[0]]), principalOf(pair[splits[0]+1:])
	return old, next, Renames{old: next}.Check()
}

// principalOf keeps the type that Confluent Cloud gives to service accounts.
func principalOf(name string) string {
	name = strings.TrimSpace(name)
	if strings.HasPrefix(name, "UserV2:") {
		return name
	}
	return "User:" + strings.TrimPrefix(name, "User:")
}

// isName reports whether a text has no =, or is a distinguished name.
func isName(name string) bool {
	name = strings.TrimPrefix(strings.TrimSpace(name), "User:")
	if !strings.Contains(name, "=") {
		return name != "" && !strings.Contains(name, ",")
	}
	for part := range strings.SplitSeq(strings.NewReplacer(`\,`, "_", `\=`, "_").Replace(name), ",") {
		attribute, value, _ := strings.Cut(part, "=")
		if attribute != strings.ToUpper(attribute) || value == "" || strings.Contains(value, "=") {
			return false
		}
	}
	return true
}
