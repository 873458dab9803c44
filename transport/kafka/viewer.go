package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/protocol"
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

func (v viewer) may(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	action := access.Action{Operation: op, Type: kind, Name: name}
	return v.policy == nil || v.policy.Decide(v.image, v.client, action).Allowed
}

// maySee judges a deleted topic, which has an alias, by its last name.
func (v viewer) maySee(kind kmsg.ACLResourceType, name string) bool {
	if kind == kmsg.ACLResourceTypeTopic {
		name, _, _ = protocol.SplitAlias(name)
	}
	return v.may(kmsg.ACLOperationDescribe, kind, name)
}
