package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// viewer decides which entries of a list a client may see, by the ACLs of one image. It caches and
// audits nothing, and any goroutine may use it.
type viewer struct {
	// policy is nil without access control.
	policy *access.Policy
	image  *image.Image
	client access.Client
}

// viewer returns the client's rights by the ACLs that are in force now.
func (r *Request) viewer() viewer {
	if r.conn.opts.policy == nil {
		return viewer{}
	}
	return viewer{r.conn.opts.policy, r.Image, r.conn.currentAccess(r.Image).client}
}

// rightsVersion is equal for viewers that see the same. It keeps no image in memory.
type rightsVersion struct {
	rules  image.ACLVersion
	client access.Client
}

// version returns a rightsVersion, or nil without access control.
func (v viewer) version() any {
	if v.policy == nil {
		return nil
	}
	return rightsVersion{v.image.ACLVersion(), v.client}
}

// decide is the policy's decision for a Kafka client. A fetch cannot leave out single records, so
// a rule that denies reading one subject of a stream denies reading its topic.
func (v viewer) decide(a access.Action) access.Decision {
	d := v.policy.Decide(v.image, v.client, a)
	isRead := a.Operation == kmsg.ACLOperationRead && a.Type == kmsg.ACLResourceTypeTopic
	if !isRead || !d.Allowed || d.Reason == access.BySuperUser {
		return d
	}
	if rule := rights.DeniedSubjectOf(v.image, v.client, a.Name); rule != nil {
		return access.Decision{Reason: access.ByACL, ACL: rule}
	}
	return d
}

func (v viewer) may(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	action := access.Action{Operation: op, Type: kind, Name: name}
	return v.policy == nil || v.decide(action).Allowed
}

// maySee judges a deleted topic, which has an alias, by its last name.
func (v viewer) maySee(kind kmsg.ACLResourceType, name string) bool {
	if kind == kmsg.ACLResourceTypeTopic {
		name, _, _ = protocol.SplitAlias(name)
	}
	return v.may(kmsg.ACLOperationDescribe, kind, name)
}
