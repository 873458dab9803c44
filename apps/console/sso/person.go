package sso

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/claim"
)

// Person is somebody who has logged in at the provider.
type Person struct {
	// Subject never changes. Name is for pages and the audit log, and grants nothing, since some
	// providers let people choose it.
	Subject, Name string
	// ObjectID is Entra ID's oid. Unlike its subject, administrators can look it up.
	ObjectID string
	// Email is empty unless the provider has verified it.
	Email string
	// Domain is that of Email. It is empty if the account does not belong to the domain's owner.
	Domain string
	// IsGuest is set for somebody whom a tenant of Entra ID has invited from outside.
	IsGuest bool
	Groups  []string
	// GroupsNote lists the groups that have arrived, for somebody who lacks a role.
	GroupsNote string

	// emailNote and domainNote explain why Email and Domain are empty.
	emailNote, domainNote string
	idToken               string
	isFromCognito         bool
}

type claims = claim.Set

// claimSources are sets of claims, of which the first with a claim counts.
type claimSources []claims

func (s claimSources) find(name string) any {
	for _, c := range s {
		if value := c.Find(name); value != nil {
			return value
		}
	}
	return nil
}

func (s claimSources) text(name string) string {
	text, _ := s.find(name).(string)
	return text
}

// isComplete reports whether an ID token makes a request for UserInfo unnecessary.
func (c *Config) isComplete(identity claims) bool {
	return identity.Find(c.GroupsClaim) != nil && identity.Find(cmp.Or(c.UserClaim, "preferred_username")) != nil &&
		identity["email_verified"] != nil
}

func (c *Config) describe(s claimSources) (*Person, error) {
	p := &Person{Subject: s.text("sub"), Name: cmp.Or(s.text("preferred_username"), s.text("email"), s.text("sub")),
		Groups: namesIn(s.find(c.GroupsClaim))}
	if c.UserClaim != "" {
		p.Name = s.text(c.UserClaim)
	}
	if p.Name == "" {
		return nil, fmt.Errorf("the identity provider sent no claim %q: check oidc.user-claim and oidc.scopes", c.UserClaim)
	}
	p.readTenant(s[0])
	p.readEmail(s)
	p.readDomain(s, c.Issuer)
	p.GroupsNote = c.groupsNote(s, p.Groups)
	p.isFromCognito = s.find("cognito:username") != nil || strings.HasPrefix(c.Issuer, "https://cognito-idp.")
	return p, nil
}

// readTenant reads the claims of Entra ID. A guest's idp names another tenant or provider.
func (p *Person) readTenant(identity claims) {
	s := claimSources{identity}
	tenant := s.text("tid")
	if tenant == "" {
		return
	}
	p.ObjectID = s.text("oid")
	p.IsGuest = claim.IsTrue(identity["acct"]) || !strings.Contains(cmp.Or(s.text("idp"), tenant), tenant) ||
		strings.Contains(s.text("upn"), "#EXT#")
}

// readEmail takes the address from the set of claims that vouches for it.
func (p *Person) readEmail(s claimSources) {
	isVerified := func(c claims) bool { return claim.IsTrue(c["email_verified"]) || claim.IsTrue(c["xms_edov"]) }
	if i := slices.IndexFunc(s, isVerified); i >= 0 {
		p.Email, _ = s[i]["email"].(string)
	}
	switch sent := s.text("email"); {
	case p.Email != "":
	case p.ObjectID != "":
		p.emailNote = "Your email address is not verified: Entra ID must send the optional claims email and xms_edov."
	case sent == "":
		p.emailNote = "The identity provider sent no verified email address. Check oidc.scopes."
	default:
		p.emailNote = fmt.Sprintf("Your address %.100s is not verified: the claim email_verified is not true.", sent)
	}
}

// readDomain needs more than a verified address. A private Google account can have a company's
// address, and keeps it after its owner has left the company.
func (p *Person) readDomain(s claimSources, issuer string) {
	_, domain, _ := strings.Cut(p.Email, "@")
	switch hosted := s.text("hd"); {
	case p.IsGuest:
		p.domainNote = "Domains do not apply to guests."
	case p.Email == "":
		p.domainNote = p.emailNote
	case (issuer == googleIssuer || hosted != "") && !isSameName(hosted, domain):
		p.domainNote = fmt.Sprintf("Your account is not in the Google Workspace of %.100s (claim hd).", domain)
	default:
		p.Domain = domain
	}
}

// hasOverage reports whether Entra ID has left out the groups because there are too many.
func (c *Config) hasOverage(s claimSources) bool {
	return slices.ContainsFunc(s, func(set claims) bool { return set.OmitsGroups(c.GroupsClaim) })
}

func (c *Config) groupsNote(s claimSources, groups []string) string {
	switch {
	case len(groups) > 0:
		return fmt.Sprintf("None of your groups is listed. The claim %q has: %.1000s.",
			c.GroupsClaim, strings.Join(groups, ", "))
	case c.hasOverage(s):
		return "You are in too many groups for a token. In Entra ID, send only the groups assigned to the application, or use app roles."
	case c.Issuer == googleIssuer:
		return "Google sends no groups. Use domains or users."
	}
	note := fmt.Sprintf("The identity provider sent no groups in the claim %q.", c.GroupsClaim)
	for _, other := range []string{"groups", "cognito:groups", "roles", "realm_access.roles"} {
		if len(namesIn(s.find(other))) > 0 {
			note += fmt.Sprintf(" It did send %q.", other)
		}
	}
	return note + " Check oidc.groups-claim and oidc.scopes."
}

// namesIn returns the texts of a claim. A role only adds rights, so the rest can be left out.
func namesIn(value any) []string {
	names, _ := claim.Names(value)
	return names
}
