package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/sso"
)

// Role is what a person may do. Each role includes the lower ones.
type Role int

// Roles. The zero value allows nothing.
const (
	NoRole Role = iota
	Viewer
	Editor
	Administrator
)

var roleNames = [...]string{"none", "viewer", "editor", "administrator"}

func (r Role) String() string { return roleNames[r] }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Role) UnmarshalText(name []byte) error {
	i := slices.Index(roleNames[:], string(name))
	if i <= 0 {
		return fmt.Errorf("%.40q is not a role: write viewer, editor or administrator", name)
	}
	*r = Role(i)
	return nil
}

// Roles has the members of each role.
type Roles struct {
	Viewer        sso.Members `yaml:"viewer"`
	Editor        sso.Members `yaml:"editor"`
	Administrator sso.Members `yaml:"administrator"`
	// Default is the least role of everybody who can log in, except guests.
	Default Role `yaml:"default"`
}

func (r *Roles) members(yield func(Role, sso.Members) bool) {
	_ = yield(Viewer, r.Viewer) && yield(Editor, r.Editor) && yield(Administrator, r.Administrator)
}

// Of returns the highest role of a person.
func (r *Roles) Of(p *sso.Person) (highest Role) {
	if !p.IsGuest {
		highest = r.Default
	}
	for role, m := range r.members {
		if m.Include(p) {
			highest = max(highest, role)
		}
	}
	return highest
}

// Misses explains to a person without a role why each rule of the clusters has missed. Rules with
// the same reason share a line. It repeats no name from the configuration.
func Misses(p *sso.Person, clusters ...*Roles) (lines []string) {
	rules := map[string][]string{}
	add := func(rule, reason string) {
		if !slices.Contains(rules[reason], rule) {
			rules[reason] = append(rules[reason], rule)
		}
	}
	for _, r := range clusters {
		if r.Default != NoRole {
			add("roles.default", "Guests do not get the default role.")
		}
		for role, m := range r.members {
			for key, reason := range m.Misses(p) {
				add("roles."+role.String()+"."+key, reason)
			}
		}
	}
	for reason, missed := range rules {
		lines = append(lines, strings.Join(missed, ", ")+": "+reason)
	}
	// The audit log cuts a long text, so a long list of groups comes last.
	slices.SortFunc(lines, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	return lines
}

func (r *Roles) check(provider *sso.Config) error {
	if r.Default != NoRole && provider.IsPublic() {
		return fmt.Errorf("roles.default would admit everybody with an account at %s: use roles.%s.domains",
			provider.Issuer, r.Default)
	}
	for role, m := range r.members {
		if err := m.Check(); err != nil {
			return fmt.Errorf("roles.%s.%w", role, err)
		}
	}
	return nil
}

// Warnings names what earlier releases have accepted, but matches nobody.
func (f *File) Warnings() (all []string) {
	for _, c := range append([]Cluster{{Policy: f.Policy}}, f.Clusters...) {
		for role, m := range cmp.Or(c.Roles, &Roles{}).members {
			for _, name := range m.Wildcards() {
				all = append(all, fmt.Sprintf("roles.%s: %q matches nobody, because groups and users have no wildcards: "+
					"use roles.%[1]s.domains or roles.default", role, name))
			}
		}
	}
	return all
}

// Mask is a masking rule with the people whom it exempts.
type Mask struct {
	mask.Rule `yaml:",inline"`
	// UnmaskedFrom is the lowest role that sees the content. With NoRole nobody does.
	UnmaskedFrom Role `yaml:"unmasked-from"`
}

// Policy limits what people do and see in a cluster. The zero value leaves that to the ACLs.
type Policy struct {
	ReadOnly bool `yaml:"read-only"`
	// KafkaLogin is "person", "service" or empty, which stands for the latter.
	KafkaLogin string `yaml:"kafka-login"`
	// Roles is nil without single sign-on.
	Roles *Roles `yaml:"roles"`
	Masks []Mask `yaml:"masks"`
	// ConnectTopics are topics of Connect's workers. Unless it is nil, no name is taken for one.
	ConnectTopics []string `yaml:"connect-topics"`
}

// LogsInAsPerson reports whether the cluster gets each person's own access token.
func (p Policy) LogsInAsPerson() bool { return p.KafkaLogin == "person" }

// MasksFor returns the rules that apply to a role.
func (p Policy) MasksFor(role Role) (rules mask.Rules) {
	for _, m := range p.Masks {
		if m.UnmaskedFrom == NoRole || role < m.UnmaskedFrom {
			rules = append(rules, m.Rule)
		}
	}
	return rules
}
