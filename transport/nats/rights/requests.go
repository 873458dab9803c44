package rights

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/subject"
)

const (
	apiPrefix    = "$JS.API."
	streamPrefix = "$JS.API.STREAM."
	pullPrefix   = "$JS.API.CONSUMER.MSG.NEXT."
)

// requestClasses are the tokens after $JS in the subjects that clients send to JetStream.
var requestClasses = []string{"API", "ACK", "FC", "SNAPSHOT"}

// isRequest reports whether a subject is one that clients send to JetStream.
func isRequest(s string) bool {
	rest, ok := strings.CutPrefix(s, "$JS.")
	return ok && slices.Contains(requestClasses, firstToken(rest))
}

// domainRequests matches the requests of clients that were given a JetStream domain.
const domainRequests = "$JS.*.API.>"

// isDomainRequest reports whether a subject is that of a request for a domain, or a filter only for
// such subjects. Only leaf nodes get responses to them, and they can hold the values of any bucket.
func isDomainRequest(s string) bool {
	rest, ok := strings.CutPrefix(s, "$JS.")
	_, rest, _ = strings.Cut(rest, ".")
	return ok && strings.HasPrefix(rest, "API.") && !isRequest(s)
}

// requestKind is the rights that a request needs.
type requestKind struct {
	// operation is the right on the stream whose name is the token at position; 0: none.
	operation kmsg.ACLOperation
	position  int
	// admin is set if it needs ALTER on the cluster, and lists if it needs DESCRIBE on every stream.
	admin, lists bool
	// whole is set if it can concern any message of the stream, whatever its subject.
	whole bool
	// consumes is set if it acknowledges or changes a consumer, which may be somebody else's. That
	// concerns any message of a stream that removes what is consumed.
	consumes bool
	// selects returns filters for the messages that it concerns, by its body or by what follows the
	// stream's name in its subject; none: all.
	selects func(rest string, body []byte) []string
	// delivers is set if its body can name a subject to which messages are sent.
	delivers bool
	// change is what it does to the stream, for the audit log; empty: nothing.
	change string
}

// stream returns the name of the stream that a request of this kind is about, and what follows it.
func (k *requestKind) stream(s string) (name, rest string) {
	for range 1 + k.position { // after $JS
		_, s, _ = strings.Cut(s, ".")
	}
	name, rest, _ = strings.Cut(s, ".")
	return name, rest
}

// requestKinds finds the kind of a request. No subject has two kinds.
var requestKinds = func() (all subject.Routes[*requestKind]) {
	// % stands for the stream's name.
	add := func(kind requestKind, patterns ...string) {
		for _, p := range patterns {
			one := kind
			one.position = slices.Index(strings.Split(p, "."), "%")
			all.Add("$JS."+strings.Replace(p, "%", "*", 1), &one)
		}
	}
	add(requestKind{operation: read}, "FC.%.>", "API.CONSUMER.NAMES.%", "API.CONSUMER.LIST.%", "API.CONSUMER.INFO.%.*",
		"API.CONSUMER.PAUSE.%.*", "API.CONSUMER.UNPIN.%.*")
	add(requestKind{operation: read, consumes: true}, "ACK.%.>", "API.CONSUMER.RESET.%.*")
	add(requestKind{operation: read, selects: selectedByGet}, "API.STREAM.MSG.GET.%")
	add(requestKind{operation: read, selects: selectedByDirectGet}, "API.DIRECT.GET.%", "API.DIRECT.GET.%.>")
	add(requestKind{operation: read, consumes: true, selects: selectedByConsumer, delivers: true}, "API.CONSUMER.CREATE.%",
		"API.CONSUMER.CREATE.%.>", "API.CONSUMER.DURABLE.CREATE.%.*")
	// The consumer's filter is not known here, and its other clients would miss what is withheld.
	add(requestKind{operation: read, whole: true}, "API.CONSUMER.MSG.NEXT.%.*")
	add(requestKind{operation: read, consumes: true, change: "delete a consumer of the stream"}, "API.CONSUMER.DELETE.%.*")
	add(requestKind{operation: remove, whole: true, change: "delete the stream"}, "API.STREAM.DELETE.%")
	add(requestKind{operation: remove, selects: selectedByPurge, change: "purge the stream"}, "API.STREAM.PURGE.%")
	add(requestKind{operation: remove, whole: true, change: "delete a message of the stream"}, "API.STREAM.MSG.DELETE.%")
	add(requestKind{operation: kmsg.ACLOperationDescribe}, "API.STREAM.INFO.%")
	add(requestKind{operation: read, whole: true, admin: true, delivers: true}, "API.STREAM.SNAPSHOT.%")
	add(requestKind{admin: true, change: "create the stream"}, "API.STREAM.CREATE.%", "API.STREAM.CREATE.%.>")
	add(requestKind{admin: true, change: "change the stream"}, "API.STREAM.UPDATE.%", "API.STREAM.UPDATE.%.>")
	add(requestKind{admin: true, change: "restore the stream"}, "API.STREAM.RESTORE.%", "API.STREAM.RESTORE.%.>")
	add(requestKind{admin: true}, "API.STREAM.LEADER.>", "API.STREAM.PEER.>", "API.CONSUMER.LEADER.>", "API.META.>", "API.SERVER.>",
		"API.ACCOUNT.>", "API.STREAM.CANCEL_MOVE.>", "API.CONSUMER.PEER.>", "SNAPSHOT.>")
	add(requestKind{lists: true}, "API.STREAM.NAMES", "API.STREAM.LIST")
	add(requestKind{}, "API.INFO")
	return all
}()

// request decides on a request to JetStream. Only super users send those of an unknown kind.
func (c *client) request(s string) verdict {
	v := forbidden(write, s)
	requestKinds.Visit(s, func(kind *requestKind) {
		v = allowed
		if kind.admin {
			v = c.administer()
		}
		if kind.lists {
			v = c.list()
		}
		name, _ := kind.stream(s)
		switch {
		case !v.Allowed:
		case kind.whole, kind.consumes && c.rules.removesConsumed(name):
			v = c.messages(kind.operation, name)
		case kind.operation != 0:
			v = c.stream(kind.operation, name)
		}
	})
	if v.Allowed {
		return c.denials(write, s, false)
	}
	return v
}

// describesAll reports whether a rule for all topics lets the client describe any of them.
func (c *client) describesAll() bool {
	v := c.decide(onTopic(kmsg.ACLOperationDescribe, "*"))
	if !v.Allowed || v.ACL == nil || v.ACL.Pattern != kmsg.ACLResourcePatternTypeLiteral {
		return false
	}
	for rule := range c.rules.image.TopicDenies() {
		if c.who.Concerns(rule, kmsg.ACLOperationDescribe) {
			return false
		}
	}
	return true
}

// list decides on a list of all streams.
func (c *client) list() verdict {
	if c.describesAll() {
		return allowed
	}
	for s := range inOrder(c.rules.streams) {
		if v := c.decide(onTopic(kmsg.ACLOperationDescribe, s.topic)); !v.Allowed {
			return v
		}
	}
	return allowed
}
