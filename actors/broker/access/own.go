package access

import (
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// Tagged fields. Package protocol lists all.
const (
	// QueryTag, in DescribeCluster, carries a Query.
	QueryTag = 10_900
	// CopiedTag, in CreateAcls and AlterClientQuotas, marks copies of stored rules. They are
	// stored even if they match nobody: such an ACL can be all that closes a resource, and one
	// for a group applies again once the nodes read groups.
	CopiedTag = 10_000
)

// Limits of a Query.
const (
	QueryBytesMax = 256 << 10
	// QueryItemsMax is the number of actions or rules.
	QueryItemsMax = 50
)

// Query asks a node about rules. ACLs, Quotas and Decide are about the client's own login, and need
// no right.
type Query struct {
	// ACLs and Quotas ask for the rules that apply to the login.
	ACLs   bool `json:"acls,omitempty"`
	Quotas bool `json:"quotas,omitempty"`
	// Decide asks whether the login may do these things.
	Decide []Action `json:"decide,omitempty"`
	// Check asks whether new rules would be refused for matching nobody.
	Check []message.ACL `json:"check,omitempty"`
	// Reader asks for a rule that denies a user a NATS subject of a topic. Reply.ACLs has it.
	Reader *Reader `json:"reader,omitempty"`
}

// Reader is a user who reads a topic.
type Reader struct {
	User  Author `json:"user"`
	Topic string `json:"topic"`
}

// Reply answers a Query.
type Reply struct {
	Problem   message.Problem `json:"problem,omitzero"`
	Principal string          `json:"principal,omitempty"`
	// SeesAll is set if Kafka's requests give the client all rules. ACLs and Quotas are empty then.
	SeesAll bool                 `json:"sees_all,omitempty"`
	ACLs    []message.ACL        `json:"acls,omitempty"`
	Quotas  []*image.ClientQuota `json:"quotas,omitempty"`
	// Verdicts has an element for each action of Decide, or for each rule of Check.
	Verdicts []Verdict `json:"verdicts,omitempty"`
}

// Verdict is whether an action or a new rule is allowed, and why.
type Verdict struct {
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason,omitempty"`
}

// ACLs returns the rules that are about the client.
func (c *Client) ACLs(img *image.Image) (own []message.ACL) {
	for rule := range img.ACLs() {
		if c.matches(rule) {
			own = append(own, *rule)
		}
	}
	return own
}

// Quotas returns the quotas that can limit the client. One that names no user is included only for
// this client ID or as a default, since the other IDs may be another team's.
func (c *Client) Quotas(img *image.Image, clientID string) (own []*image.ClientQuota) {
	for q := range img.Quotas() {
		last := q.Entity[len(q.Entity)-1] // the user, if there is one
		isOwn := last.Name == nil
		switch {
		case isOwn:
		case last.Type == "user":
			isOwn = userPrefix+*last.Name == c.Principal
		case last.Type == "ip":
			address, _ := netip.ParseAddr(*last.Name)
			isOwn = address == c.Address
		default:
			isOwn = *last.Name == clientID
		}
		if isOwn {
			own = append(own, q)
		}
	}
	return own
}

// CreatablePrefixes returns the first few prefixes with which the client may create topics.
func (p *Policy) CreatablePrefixes(img *image.Image, c Client) (prefixes []string) {
	const prefixesMax, create = 5, kmsg.ACLOperationCreate
	for rule := range img.ACLs() {
		isCandidate := rule.ResourceType == kmsg.ACLResourceTypeTopic &&
			rule.Pattern == kmsg.ACLResourcePatternTypePrefixed && c.Concerns(rule, create)
		isNew := len(prefixes) == 0 || prefixes[len(prefixes)-1] != rule.Name // they are sorted
		// No topic has this sign, so only prefixes and wildcards decide on this name.
		if isCandidate && isNew && p.Decide(img, c, Action{create, rule.ResourceType, rule.Name + "?"}).Allowed {
			prefixes = append(prefixes, rule.Name)
		}
		if len(prefixes) == prefixesMax {
			break
		}
	}
	return prefixes
}
