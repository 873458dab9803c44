package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
)

var scopeKinds = []Kind{Topic, Queue, Group, User, ACL, Quota, Budget, Schema, Connector}

// Scope selects resources by kind and name.
type Scope struct{ included, excluded []pattern }

// pattern is a name or a prefix. An empty kind stands for any.
type pattern struct {
	kind     Kind
	name     string
	isPrefix bool
	// isImplied is set if the kind comes from the files.
	isImplied bool
}

// ParseScope reads patterns of the form [KIND:]NAME[*].
func ParseScope(included, excluded []string) (s Scope, err error) {
	s.included, err = parsePatterns("--scope", included)
	if err == nil {
		s.excluded, err = parsePatterns("--exclude", excluded)
	}
	return s, err
}

func parsePatterns(flag string, given []string) (all []pattern, err error) {
	for _, text := range given {
		p := pattern{name: text}
		if kind, name, found := strings.Cut(text, ":"); found {
			p = pattern{kind: Kind(strings.TrimSuffix(strings.ToLower(kind), "s")), name: name}
			if !slices.Contains(scopeKinds, p.kind) {
				return nil, fmt.Errorf("%s %s: the kind before the colon must be one of %v", flag, text, scopeKinds)
			}
		}
		isList := strings.Contains(p.name, ",") && !strings.Contains(p.name, "=") // unlike CN=a,O=b
		if p.name == "" || isList || strings.ContainsAny(strings.TrimSuffix(p.name, "*"), "*?[^|") {
			return nil, fmt.Errorf("%s %q: write one name, or a prefix with * at its end", flag, text)
		}
		p.name, p.isPrefix = strings.CutSuffix(p.name, "*")
		all = append(all, p)
	}
	return all, nil
}

// KindsIn returns the kinds that files have, each with the place of one such resource.
func KindsIn(m *manifest.Manifest) map[Kind]manifest.Place {
	all := map[Kind]manifest.Place{}
	add := func(kind Kind, count int, first func() manifest.Place) {
		if count > 0 {
			all[kind] = first()
		}
	}
	add(Topic, len(m.Topics), func() manifest.Place { return m.Topics[0].Place })
	add(Queue, len(m.Queues), func() manifest.Place { return m.Queues[0].Place })
	add(Group, len(m.Groups), func() manifest.Place { return m.Groups[0].Place })
	add(User, len(m.Users), func() manifest.Place { return m.Users[0].Place })
	add(ACL, len(m.ACLs), func() manifest.Place { return m.ACLs[0].Place })
	add(Quota, len(m.Quotas), func() manifest.Place { return m.Quotas[0].Place })
	add(Budget, len(m.Budgets), func() manifest.Place { return m.Budgets[0].Place })
	add(Schema, len(m.Schemas), func() manifest.Place { return m.Schemas[0].Place })
	add(Connector, len(m.Connectors), func() manifest.Place { return m.Connectors[0].Place })
	if m.Registry != nil {
		all[Registry] = m.Registry.Place
	}
	return all
}

// For narrows a scope for pruning. A pattern without a kind covers only the kinds that the files
// have, even as an empty section, so that a folder of ACLs deletes no topic.
func (s Scope) For(m *manifest.Manifest) Scope {
	narrow := Scope{excluded: slices.Clone(s.excluded)}
	for _, p := range s.included {
		if p.kind != "" {
			narrow.included = append(narrow.included, p)
			continue
		}
		p.isImplied = true
		for _, p.kind = range scopeKinds {
			if _, has := KindsIn(m)[p.kind]; has || slices.Contains(m.Empty, string(p.kind)+"s") {
				narrow.included = append(narrow.included, p)
			}
		}
	}
	for _, u := range m.Unmanaged {
		narrow.excluded = append(narrow.excluded, pattern{kind: Kind(u.Kind), name: u.Name})
	}
	return narrow
}

// IsEmpty reports whether the scope covers nothing.
func (s Scope) IsEmpty() bool { return len(s.included) == 0 }

// Concerns reports whether the scope can cover a resource of one of the kinds.
func (s Scope) Concerns(kinds ...Kind) bool {
	return slices.ContainsFunc(s.included, func(p pattern) bool { return p.kind == "" }) || s.Names(kinds...)
}

// Names reports whether a pattern has one of the kinds.
func (s Scope) Names(kinds ...Kind) bool {
	return slices.ContainsFunc(s.included, func(p pattern) bool { return slices.Contains(kinds, p.kind) })
}

// Covers reports whether a resource is included, and not excluded.
func (s Scope) Covers(kind Kind, name string) bool {
	return matches(s.included, kind, name) && !matches(s.excluded, kind, name)
}

func (s Scope) hasExactly(kind Kind, name string) bool {
	return slices.ContainsFunc(s.included, func(p pattern) bool {
		return p.kind == kind && p.name == name && !p.isPrefix
	})
}

// explicit returns the part of a scope whose kinds the user has written.
func (s Scope) explicit() Scope {
	s.included = slices.DeleteFunc(slices.Clone(s.included), func(p pattern) bool { return p.isImplied })
	return s
}

// commonName returns app for CN=app and for CN=app,O=shop, and any other name as it is.
func commonName(user string) string {
	if rest, found := strings.CutPrefix(user, "CN="); found {
		user, _, _ = strings.Cut(rest, ",")
	}
	return user
}

// coversOfUser is Covers for an ACL or a quota, which also counts as a part of its user.
func (s Scope) coversOfUser(kind Kind, user string, others ...string) bool {
	in := func(all []pattern) bool {
		return matches(all, User, user) || matches(all, kind, append(others, user, commonName(user))...)
	}
	return in(s.included) && !in(s.excluded)
}

func (s Scope) excludesOfUser(kind Kind, user string, others ...string) bool {
	return Scope{included: s.excluded}.coversOfUser(kind, user, others...)
}

func (s Scope) coversRule(r security.Rule) bool {
	return s.coversOfUser(ACL, userOf(r), r.Name)
}

func (s Scope) coversQuota(e security.Entity) bool {
	return s.coversOfUser(Quota, e.User, e.ClientID, e.IP)
}

func matches(all []pattern, kind Kind, names ...string) bool {
	if kind == User {
		names = append(names, commonName(names[0]))
	}
	for _, p := range all {
		for _, name := range names {
			fits := name == p.name || (p.isPrefix && strings.HasPrefix(name, p.name))
			if fits && name != "" && (p.kind == "" || p.kind == kind) {
				return true
			}
		}
	}
	return false
}
