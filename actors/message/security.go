package message

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ClusterResource is the only name of a resource of the type CLUSTER.
const ClusterResource = "kafka-cluster"

// ACL is a rule of Kafka's access control: it allows or denies a principal an operation on the
// resources that match. Its fields are as in CreateAcls.
type ACL struct {
	ResourceType kmsg.ACLResourceType
	// Pattern is LITERAL, where the name "*" stands for all resources of the type, or PREFIXED.
	Pattern kmsg.ACLResourcePatternType
	Name    string
	// Principal is like "User:alice". "User:*" stands for everybody.
	Principal string
	// Host is an IP address, or "*" for any.
	Host       string
	Operation  kmsg.ACLOperation
	Permission kmsg.ACLPermissionType
}

// ACLFilter selects ACLs. Nil fields match anything, and so do those with the value ANY. The
// pattern MATCH selects every pattern that applies to the resource with the name.
type ACLFilter struct {
	ResourceType kmsg.ACLResourceType
	Pattern      kmsg.ACLResourcePatternType
	Name         *string
	Principal    *string
	Host         *string
	Operation    kmsg.ACLOperation
	Permission   kmsg.ACLPermissionType
}

// Matches reports whether the filter selects a rule.
func (f *ACLFilter) Matches(a *ACL) bool {
	return (f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == a.ResourceType) && f.matchesName(a) &&
		(f.Principal == nil || *f.Principal == a.Principal) && (f.Host == nil || *f.Host == a.Host) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == a.Operation) &&
		(f.Permission == kmsg.ACLPermissionTypeAny || f.Permission == a.Permission)
}

func (f *ACLFilter) matchesName(a *ACL) bool {
	switch f.Pattern {
	case kmsg.ACLResourcePatternTypeMatch:
		return f.Name == nil || a.AppliesTo(*f.Name)
	case kmsg.ACLResourcePatternTypeAny, a.Pattern:
		return f.Name == nil || *f.Name == a.Name
	}
	return false
}

// AppliesTo reports whether the rule's pattern matches a resource of its type.
func (a *ACL) AppliesTo(name string) bool {
	if a.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		return strings.HasPrefix(name, a.Name)
	}
	return a.Name == name || a.Name == "*"
}

// CreateACLs is answered by Results, in order. A rule that exists already is no problem.
type CreateACLs struct{ ACLs []ACL }

// DeleteACLs is answered by ACLsDeleted, in the order of the filters.
type DeleteACLs struct{ Filters []ACLFilter }

// ACLsDeleted answers DeleteACLs.
type ACLsDeleted struct{ Results []DeletedACLs }

// DeletedACLs are the rules that one filter has matched.
type DeletedACLs struct {
	Problem
	ACLs []ACL
}

// SCRAMMechanism is a mechanism of RFC 5802 with its number in Kafka's requests (KIP-554).
type SCRAMMechanism int8

// The mechanisms.
const (
	SCRAMSHA256 SCRAMMechanism = 1
	SCRAMSHA512 SCRAMMechanism = 2
)

// SCRAMCredential is what the cluster stores of a user's password. A client can be authenticated
// with it, but it is no password.
type SCRAMCredential struct {
	User       string
	Mechanism  SCRAMMechanism
	Iterations int32
	// Salt and both keys are bytes.
	Salt      string
	StoredKey string
	ServerKey string
}

// Key identifies the credential.
func (c *SCRAMCredential) Key() SCRAMUser { return SCRAMUser{c.User, c.Mechanism} }

// AlterSCRAMCredentials is answered by Results: first those of Deletions, then those of
// Upsertions.
type AlterSCRAMCredentials struct {
	Deletions  []SCRAMUser
	Upsertions []SCRAMCredential
	// By is the login of the client; nil if it does not depend on the metadata.
	By *Login
}

// SCRAMUser identifies a credential.
type SCRAMUser struct {
	User      string
	Mechanism SCRAMMechanism
}

// QuotaEntity is what a client quota applies to (KIP-546): one or two parts, by ascending type.
type QuotaEntity []QuotaPart

// QuotaPart is a part of a QuotaEntity. Type is "client-id", "ip" or "user". A nil name stands for
// the default of all that have no quota of their own.
type QuotaPart struct {
	Type string
	Name *string
}

// Key returns a text that distinguishes the entity from all others.
func (e QuotaEntity) Key() string {
	var b strings.Builder
	for _, p := range e {
		b.WriteString(p.Type)
		if p.Name == nil {
			b.WriteByte(0)
			continue
		}
		b.WriteByte(1)
		b.WriteString(strings.ReplaceAll(*p.Name, "\x00", "\x00\x00"))
		b.WriteString("\x00\x01")
	}
	return b.String()
}

// AlterClientQuotas is answered by Results, one per entry.
type AlterClientQuotas struct {
	Entries      []AlterQuotaEntry
	ValidateOnly bool
}

// AlterQuotaEntry changes the quotas of one entity, all or none.
type AlterQuotaEntry struct {
	Entity QuotaEntity
	Ops    []QuotaOp
}

// QuotaOp sets a quota, or removes it.
type QuotaOp struct {
	Key    string
	Value  float64
	Remove bool
}

// GroupPrefix begins the principal of a group, whose members the identity provider knows.
const GroupPrefix = "Group:"

// IsForGroup reports whether the rule's principal is a group.
func (a *ACL) IsForGroup() bool { return strings.HasPrefix(a.Principal, GroupPrefix) }
