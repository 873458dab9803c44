package mirroring

import (
	"github.com/troupe-broker/troupe/actors/message"
)

// Rights is what a source knows about access besides its ACLs and users.
type Rights struct {
	// AllowsByDefault is allow.everyone.if.no.acl.found.
	AllowsByDefault bool `json:"allows_by_default,omitempty"`
	// HasMirror: it has an ended mirror of the cluster that asks. ACLs are the last that it copied.
	HasMirror     bool          `json:"has_mirror,omitempty"`
	HasFailedOver bool          `json:"has_failed_over,omitempty"`
	ACLs          []message.ACL `json:"acls,omitempty"`
	// Seen has its message.AccountSeen for the users of the cluster that asks.
	Seen map[string]string `json:"seen,omitempty"`
}
