package sso

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/claim"
)

// Members are the people who have a role.
type Members struct {
	Groups []string `yaml:"groups"`
	// Users are subjects, object IDs of Entra ID, or verified email addresses.
	Users []string `yaml:"users"`
	// Domains are those of verified email addresses, without their subdomains.
	Domains []string `yaml:"domains"`
}

// Check refuses a domain that could match nobody.
func (m Members) Check() error {
	for _, domain := range m.Domains {
		if !regexp.MustCompile(`^[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*$`).MatchString(domain) {
			return fmt.Errorf("domains: %q is not a domain: write corp.example, without @ or wildcards", domain)
		}
	}
	return nil
}

// Wildcards returns the groups and users that look like patterns. They are compared literally.
func (m Members) Wildcards() []string {
	return slices.DeleteFunc(slices.Concat(m.Groups, m.Users), func(name string) bool { return !isWildcard(name) })
}

func isWildcard(name string) bool { return strings.Contains(name, "*") }

// isSameName ignores case. Equal lengths keep out the Kelvin sign, which folds to k.
func isSameName(a, b string) bool { return a != "" && len(a) == len(b) && strings.EqualFold(a, b) }

// Include reports whether a person is a member.
func (m Members) Include(p *Person) bool {
	isGroup := func(g string) bool {
		return slices.ContainsFunc(p.Groups, func(own string) bool { return own == g || claim.ShortName(own) == g })
	}
	isUser := func(u string) bool { return u == p.Subject || isSameName(u, p.ObjectID) || isSameName(u, p.Email) }
	return slices.ContainsFunc(m.Groups, isGroup) || slices.ContainsFunc(m.Users, isUser) ||
		slices.ContainsFunc(m.Domains, func(domain string) bool { return isSameName(domain, p.Domain) })
}

// Misses returns for each list why it does not include a person who is no member. The reasons do
// not reveal whether an unverified address is listed.
func (m Members) Misses(p *Person) map[string]string {
	reasons := map[string]string{}
	add := func(key string, list []string, reason string) {
		if slices.ContainsFunc(list, isWildcard) {
			reason = "Wildcards match nobody. " + reason
		}
		if len(list) > 0 {
			reasons[key] = reason
		}
	}
	ids := fmt.Sprintf(" Your subject %.200s is not listed", p.Subject)
	if p.ObjectID != "" {
		ids += fmt.Sprintf(", nor is your object ID %.100s", p.ObjectID)
	}
	add("groups", m.Groups, p.GroupsNote)
	add("users", m.Users, cmp.Or(p.emailNote, fmt.Sprintf("Your address %.100s is not listed.", p.Email))+ids+".")
	add("domains", m.Domains, cmp.Or(p.domainNote, fmt.Sprintf("Your domain %.100s is not listed.", p.Domain)))
	return reasons
}
