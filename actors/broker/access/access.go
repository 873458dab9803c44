// Package access decides whether a client may do something, as Kafka's StandardAuthorizer does. A
// decision depends only on the settings and on the ACLs of the metadata image.
package access

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Policy is what the settings decide. Without a policy, nil, everybody may do everything.
type Policy struct {
	superUsers map[string]bool
	// allowByDefault is for resources that no ACL applies to.
	allowByDefault bool
	// static has the settings of the node's own configuration.
	static setting.Values
}

// NewPolicy returns the policy of a broker, nil if authorizer.class.name is not set.
func NewPolicy(l setting.Layers) *Policy {
	if l.Text("authorizer.class.name") == "" {
		return nil
	}
	p := &Policy{superUsers: map[string]bool{}, allowByDefault: l.Bool("allow.everyone.if.no.acl.found")}
	p.static = l.Static
	for _, u := range setting.SuperUsers(l.Text("super.users")) {
		p.superUsers[u] = !strings.HasPrefix(u, message.GroupPrefix)
	}
	return p
}

// ReadsGroups reports whether logins at this node can have groups. It is not for each request.
func (p *Policy) ReadsGroups() bool {
	if p == nil || !(setting.Layers{Static: p.static}).ReadsGroups() {
		return false
	}
	return slices.ContainsFunc(p.static.Names(), func(name string) bool { // unsigned tokens give none
		keys, _ := p.static.Get(name)
		return strings.HasSuffix(name, "sasl.oauthbearer.jwks.endpoint.url") && keys != ""
	})
}

// IsSuperUser reports whether a principal is in super.users. Without a policy, none is.
func (p *Policy) IsSuperUser(principal string) bool { return p != nil && p.superUsers[principal] }

// WithSuperUser returns the policy with one more super user.
func (p *Policy) WithSuperUser(principal string) *Policy {
	if p == nil {
		return nil
	}
	with := *p
	with.superUsers = maps.Clone(p.superUsers)
	with.superUsers[principal] = true
	return &with
}

// Client is whom a decision is about.
type Client struct {
	// Principal is like "User:alice".
	Principal string
	// Address is the client's IP address, as NormalAddress returns it.
	Address netip.Addr
	// Groups is nil unless the client has logged in with an OAuth token. NATS clients never have,
	// and only they are sent as JSON.
	Groups *Groups `json:"-"`
}

// Action is an operation on a resource.
type Action struct {
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string
}

// OnCluster returns an operation on the cluster.
func OnCluster(op kmsg.ACLOperation) Action {
	return Action{op, kmsg.ACLResourceTypeCluster, message.ClusterResource}
}

// Reason is why something is allowed or denied.
type Reason uint8

// The reasons.
const (
	ByACL          Reason = iota
	BySuperUser           // the principal is in super.users
	ByDefault             // no ACL applies to the resource: allow.everyone.if.no.acl.found decides
	NotAllowed            // ACLs apply to the resource, but none allows this
	NotConfigured         // there is no authorizer
	OnlySuperUsers        // no rule can allow it
	Blocked               // a block covers the principal
)

// Decision is the answer with its reason.
type Decision struct {
	Allowed bool
	Reason  Reason
	// ACL is the rule that decided, if Reason is ByACL.
	ACL *message.ACL
	// IsPresumed is set if ACL denies a group that the client is only possibly in.
	IsPresumed bool
}

// Decide returns whether a client may do something. One rule that denies it outweighs all that
// allow it.
func (p *Policy) Decide(img *image.Image, c Client, a Action) Decision {
	switch {
	case img.BlockOf(message.Person{Principal: c.Principal}) != nil:
		return Decision{Reason: Blocked}
	case p == nil:
		return Decision{Allowed: true, Reason: NotConfigured}
	case p.superUsers[c.Principal]:
		return Decision{Allowed: true, Reason: BySuperUser}
	}
	d := Decision{Allowed: p.allowByDefault, Reason: ByDefault}
	for rule := range img.ACLsFor(a.Type, a.Name) {
		if d.Reason == ByDefault {
			d = Decision{Reason: NotAllowed}
		}
		if !c.matches(rule) || !covers(rule, a.Operation) {
			continue
		}
		if rule.Permission == kmsg.ACLPermissionTypeDeny {
			group, isGroup := strings.CutPrefix(rule.Principal, message.GroupPrefix)
			return Decision{Reason: ByACL, ACL: rule, IsPresumed: isGroup && c.Groups != nil && !c.Groups.has(group)}
		}
		d = Decision{Allowed: true, Reason: ByACL, ACL: rule}
	}
	return d
}

// anyName is the name with which Kafka asks whether a principal may use a resource that has no
// rules of its own.
const anyName = "hardcode"

// DecideForAny returns whether a client may do something to at least one resource of a type,
// whether or not it exists. Implied operations do not count.
func (p *Policy) DecideForAny(img *image.Image, c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType) Decision {
	d := p.Decide(img, c, Action{op, kind, anyName})
	if d.Allowed || d.Reason == Blocked {
		return d
	}
	for rule := range img.ACLsAbout(c.Principal) {
		if rule.ResourceType == kind && rule.Permission == kmsg.ACLPermissionTypeAllow && c.matches(rule) && names(rule, op) && !deniedThroughout(img, c, op, rule) {
			return Decision{Allowed: true, Reason: ByACL, ACL: rule}
		}
	}
	return d
}

// deniedThroughout reports whether other rules deny an operation on everything that a rule allows
// it on.
func deniedThroughout(img *image.Image, c Client, op kmsg.ACLOperation, allowed *message.ACL) bool {
	for rule := range img.ACLsFor(allowed.ResourceType, allowed.Name) {
		if rule.Permission != kmsg.ACLPermissionTypeDeny || !c.matches(rule) || !names(rule, op) {
			continue
		}
		if isWildcard(rule) || !isWildcard(allowed) && (rule.Pattern == kmsg.ACLResourcePatternTypePrefixed || allowed.Pattern == kmsg.ACLResourcePatternTypeLiteral) {
			return true
		}
	}
	return false
}

func isWildcard(a *message.ACL) bool {
	return a.Pattern == kmsg.ACLResourcePatternTypeLiteral && a.Name == "*"
}

// matches reports whether a rule is about the client.
func (c *Client) matches(a *message.ACL) bool {
	isNamed := a.Principal == c.Principal || a.Principal == "User:*" || c.Groups.match(a)
	return isNamed && (a.Host == "*" || ParseHost(a.Host).Contains(c.Address))
}

// Concerns reports whether a rule is about the client and covers an operation, on whatever
// resources.
func (c *Client) Concerns(a *message.ACL, op kmsg.ACLOperation) bool {
	return c.matches(a) && covers(a, op)
}

// names reports whether a rule is about an operation itself.
func names(a *message.ACL, op kmsg.ACLOperation) bool {
	return a.Operation == op || a.Operation == kmsg.ACLOperationAll
}

// covers reports whether a rule decides on an operation. To allow an operation can imply that the
// client may see the resource. To deny it implies nothing (S120).
func covers(a *message.ACL, op kmsg.ACLOperation) bool {
	if names(a, op) {
		return true
	}
	if a.Permission != kmsg.ACLPermissionTypeAllow {
		return false
	}
	switch a.Operation {
	case kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter:
		return op == kmsg.ACLOperationDescribe
	case kmsg.ACLOperationAlterConfigs:
		return op == kmsg.ACLOperationDescribeConfigs
	}
	return false
}
