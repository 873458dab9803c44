package kafka

import (
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Handlers check here what their client may do (S121, S122). Without an authorizer everything is
// allowed.

// accessCache has the decisions about a connection's client. They hold until an ACL, the
// principal, its groups or the subjects of a stream change.
type accessCache struct {
	client    access.Client
	rules     image.ACLVersion
	settings  image.ConfigVersion
	decisions map[access.Action]access.Decision
}

// Limits of an accessCache, in entries and in bytes of a resource's name.
const (
	cachedDecisionsMax = 1000
	cachedNameMax      = 255
)

// decide returns whether the client may do something, by the ACLs of an image.
func (k *connection) decide(img *image.Image, a access.Action) access.Decision {
	if k.opts.policy == nil {
		return access.Decision{Allowed: true, Reason: access.NotConfigured}
	}
	s := k.currentAccess(img)
	if s.settings != img.ConfigVersion() {
		s.settings = img.ConfigVersion()
		clear(s.decisions)
	}
	d, ok := s.decisions[a]
	if ok {
		return d
	}
	d = viewer{k.opts.policy, img, s.client}.decide(a)
	if len(a.Name) <= cachedNameMax {
		if len(s.decisions) >= cachedDecisionsMax {
			clear(s.decisions)
		}
		s.decisions[a] = d
	}
	return d
}

// currentAccess returns the connection's cache, empty if it was for other ACLs or another
// login.
func (k *connection) currentAccess(img *image.Image) *accessCache {
	s := &k.access
	isSameLogin := s.client.Principal == k.principal && s.client.Groups == k.groups
	if s.rules != img.ACLVersion() || !isSameLogin || s.decisions == nil {
		client := access.Client{Principal: k.principal, Groups: k.groups,
			Address: access.RemoteAddress(k.clientConn.Remote())}
		*s = accessCache{client: client, rules: img.ACLVersion(), decisions: map[access.Action]access.Decision{}}
	}
	return s
}

// check returns an error if the client may not do something, and writes that to the audit log.
func (k *connection) check(_ stage.Context, img *image.Image, key int16, a access.Action) message.Code {
	if k.opts.policy == nil {
		return message.OK
	}
	d := k.decide(img, a)
	if d.Allowed {
		return message.OK
	}
	return k.refuse(key, a, d)
}

// refuse writes a denial to the audit log, and returns its error.
func (k *connection) refuse(key int16, a access.Action, d access.Decision) message.Code {
	k.opts.Audit.Denied(k.auditClient(), kmsg.NameForKey(key), a, d.String())
	k.opts.Metrics.Denied()
	return refusalCode(a.Type)
}

// refusalCode returns the error for a resource that the client may not use.
func refusalCode(kind kmsg.ACLResourceType) message.Code {
	switch kind {
	case kmsg.ACLResourceTypeTopic:
		return message.TopicAuthorizationFailed
	case kmsg.ACLResourceTypeGroup:
		return message.GroupAuthorizationFailed
	case kmsg.ACLResourceTypeTransactionalId:
		return message.TransactionalIDAuthorizationFailed
	case kmsg.ACLResourceTypeUser, kmsg.ACLResourceTypeDelegationToken:
		return message.DelegationTokenAuthorizationFailed
	}
	return message.ClusterAuthorizationFailed
}

// checkTopic returns TopicAuthorizationFailed if the client may not do something to a topic.
func (r *Request) checkTopic(c stage.Context, op kmsg.ACLOperation, name string) message.Code {
	return r.conn.check(c, r.Image, r.Key, access.Action{Operation: op, Type: kmsg.ACLResourceTypeTopic, Name: name})
}

// checkGroup returns GroupAuthorizationFailed if the client may not do something to a group.
func (r *Request) checkGroup(c stage.Context, op kmsg.ACLOperation, group string) message.Code {
	return r.conn.check(c, r.Image, r.Key, access.Action{Operation: op, Type: kmsg.ACLResourceTypeGroup, Name: group})
}

// checkTxn returns TransactionalIDAuthorizationFailed if the client may not do something to a
// transactional id.
func (r *Request) checkTxn(c stage.Context, op kmsg.ACLOperation, id string) message.Code {
	return r.conn.check(c, r.Image, r.Key, access.Action{Operation: op, Type: kmsg.ACLResourceTypeTransactionalId, Name: id})
}

// checkCluster returns ClusterAuthorizationFailed if the client may not do something to the
// cluster.
func (r *Request) checkCluster(c stage.Context, op kmsg.ACLOperation) message.Code {
	return r.conn.check(c, r.Image, r.Key, access.OnCluster(op))
}

// respondIfRefused answers a request whose check has failed, and reports whether it did. The
// response has only the error, and Kafka's message if it has a field for one. It is for requests
// whose response has a top-level ErrorCode.
func (r *Request) respondIfRefused(c stage.Context, refused message.Code) bool {
	if refused == message.OK {
		return false
	}
	resp := kmsg.ResponseForKey(r.Key)
	fields := reflect.ValueOf(resp).Elem()
	fields.FieldByName("ErrorCode").SetInt(int64(refused))
	if text := fields.FieldByName("ErrorMessage"); text.IsValid() {
		text.Set(reflect.ValueOf(stringOrNil(refusalTexts[refused])))
	}
	r.Respond(c, resp)
	return true
}

// outrankedBy reports whether a principal is a super user and the client is not. No rule lets the
// client get or change credentials of that principal, since they are beyond all rules.
func (r *Request) outrankedBy(principal string) bool {
	policy := r.conn.opts.policy
	return policy.IsSuperUser(principal) && !policy.IsSuperUser(r.Principal())
}

// checkActsFor refuses an action on the credentials of a principal that outranks the client.
func (r *Request) checkActsFor(principal string, a access.Action) message.Code {
	if !r.outrankedBy(principal) {
		return message.OK
	}
	return r.conn.refuse(r.Key, a, access.Decision{Reason: access.OnlySuperUsers})
}

// may reports whether the client may do something, without a line in the audit log: it can do
// without that right.
func (r *Request) may(a access.Action) bool { return r.conn.decide(r.Image, a).Allowed }

// mayCluster is may for an operation on the cluster.
func (r *Request) mayCluster(op kmsg.ACLOperation) bool {
	return r.may(access.OnCluster(op))
}

// mayWriteSomewhere reports whether there can be a topic to which the client may write.
func (r *Request) mayWriteSomewhere() bool {
	client := r.conn.currentAccess(r.Image).client
	return r.conn.opts.policy.DecideForAny(r.Image, client, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic).Allowed
}

// maySee reports whether a list for the client contains a resource. It caches nothing, because a
// list can be long.
func (r *Request) maySee(kind kmsg.ACLResourceType, name string) bool {
	return r.viewer().maySee(kind, name)
}

// visibleTopics returns which topics the client may describe, by the ACLs that are in force now;
// nil for all.
func (r *Request) visibleTopics() func(topic string) bool {
	v := r.viewer()
	if v.policy == nil {
		return nil
	}
	return func(topic string) bool { return v.maySee(kmsg.ACLResourceTypeTopic, topic) }
}

// findTopic finds a topic on which the client has a right. An error does not reveal whether a topic
// exists of which the client knows only the name.
func (r *Request) findTopic(c stage.Context, op kmsg.ACLOperation, name string, id message.TopicID, byID bool) (*image.Topic, message.Code) {
	return r.findTopicIn(c, r.Image, op, name, id, byID)
}

// findTopicIn is findTopic for a later image than the request's.
func (r *Request) findTopicIn(c stage.Context, img *image.Image, op kmsg.ACLOperation, name string, id message.TopicID, byID bool) (*image.Topic, message.Code) {
	t, code := findTopic(img, name, id, byID)
	if r.conn.opts.policy == nil || t == nil && byID {
		return t, code
	}
	known := ""
	if t != nil {
		known = t.Name
	} else {
		known = strings.Clone(name)
	}
	if refused := r.conn.check(c, img, r.Key, access.Action{Operation: op, Type: kmsg.ACLResourceTypeTopic, Name: known}); refused != message.OK {
		return nil, refused
	}
	return t, code
}

// authorizedOperations returns what the client may do to a resource, as a bit field (KIP-430).
func (r *Request) authorizedOperations(kind kmsg.ACLResourceType, name string) int32 {
	operations := access.Operations(kind)
	if r.conn.opts.policy == nil {
		return operations
	}
	allowed, v := int32(0), r.viewer()
	for op := range kmsg.ACLOperation(32) {
		if operations&(1<<op) != 0 && v.may(op, kind, name) {
			allowed |= 1 << op
		}
	}
	return allowed
}

// authorizedClusterOperations is authorizedOperations for the cluster. A client that may not
// describe the cluster sees none. Asking for rights is no denial for the audit log.
func (r *Request) authorizedClusterOperations() int32 {
	if !r.mayCluster(kmsg.ACLOperationDescribe) {
		return 0
	}
	return r.authorizedOperations(kmsg.ACLResourceTypeCluster, message.ClusterResource)
}

// refusal returns an error with Kafka's message for it.
func refusal(code message.Code) message.Problem {
	return message.Problem{Code: code, Message: refusalTexts[code]}
}

var refusalTexts = map[message.Code]string{
	message.TopicAuthorizationFailed:           "Topic authorization failed.",
	message.GroupAuthorizationFailed:           "Group authorization failed.",
	message.ClusterAuthorizationFailed:         "Cluster authorization failed.",
	message.TransactionalIDAuthorizationFailed: "Transactional Id authorization failed.",
}
