// Package rights applies Kafka's access rules to what a NATS client sends and receives. A right on
// a topic is one on the subjects of its stream, and on the requests about it.
//
//	READ      receive the stream's messages in any way, use consumers
//	WRITE     publish to the subjects
//	DELETE    delete the stream, purge it, delete single messages, roll all of them up
//	DESCRIBE  get information about the stream, without the subjects of its messages
//	ALTER on the cluster  create and change streams, back them up and restore them
//
// Only administrators create streams, because a stream can copy others and publish anywhere. A rule
// that denies a topic or a subject also holds for them.
//
// A Session stands between a client and the server, which knows no users. It decides on each
// message by the current Rules, so no subscription, however wide or old, gets more than they allow.
//
// A consumer delivers only to clients that may read its stream. Other subscribers do not count as
// its clients, so only messages that are in flight when a client leaves or loses access are
// withheld and count as delivered. JetStream's responses reach only the requesting connection, if
// it is subscribed to the reply subject.
//
// A reply to which the client is subscribed needs no WRITE in two cases: for JetStream's API,
// except for pulls, and for a subject without a stream, where another client responds with its own
// permissions. In the second case, the reply must not be denied or belong to a stream.
//
// JetStream's responses and deliveries never go to the subjects of a stream. So with access control
// a stream for inboxes (_INBOX.>, >, *.*.*) is refused.
package rights

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/persistence/subject"
)

const (
	read   = kmsg.ACLOperationRead
	remove = kmsg.ACLOperationDelete
	write  = kmsg.ACLOperationWrite
)

// verdict is a decision with the action that it is about.
type verdict struct {
	access.Action
	access.Decision
	// advice explains a refusal that the client's own rights do not explain; usually empty.
	advice string
}

// allowed is the verdict for what needs no right.
var allowed = verdict{Decision: access.Decision{Allowed: true}}

// forbidden is the verdict for subjects that no rule opens.
func forbidden(op kmsg.ACLOperation, s string) verdict {
	return verdict{Action: onTopic(op, s), Decision: access.Decision{Reason: access.NotAllowed}}
}

func onTopic(op kmsg.ACLOperation, name string) access.Action {
	return access.Action{Operation: op, Type: kmsg.ACLResourceTypeTopic, Name: name}
}

// client decides for one principal by one version of the rules.
type client struct {
	rules *Rules
	who   access.Client
	super bool
	// decided has recent decisions about streams.
	decided map[access.Action]access.Decision
	// within has recent results of denialsIn.
	within map[access.Action][]*denial
}

// decidedMax limits the decisions that a connection remembers, and nameMax the length of their
// names. No topic has a longer one.
const (
	decidedMax = 256
	nameMax    = 249
)

func newClient(r *Rules, who access.Client) *client {
	c := &client{rules: r, who: who}
	c.super = c.administer().Reason == access.BySuperUser
	return c
}

func (c *client) decide(a access.Action) verdict {
	return verdict{Action: a, Decision: c.rules.policy.Decide(c.rules.image, c.who, a)}
}

func (c *client) administer() verdict { return c.decide(access.OnCluster(kmsg.ACLOperationAlter)) }

// topic decides on an operation on a topic.
func (c *client) topic(op kmsg.ACLOperation, name string) verdict {
	a := onTopic(op, name)
	if d, known := c.decided[a]; known {
		return verdict{Action: a, Decision: d}
	}
	if c.decided == nil || len(c.decided) >= decidedMax {
		c.decided = map[access.Action]access.Decision{}
	}
	v := c.decide(a)
	if len(name) <= nameMax {
		c.decided[onTopic(op, strings.Clone(name))] = v.Decision
	}
	return v
}

// stream decides on an operation on the topic of a stream, whether or not it exists.
func (c *client) stream(op kmsg.ACLOperation, name string) verdict {
	topic, _ := config.TopicOf(name)
	return c.topic(op, topic)
}

// unruled is the name of a topic that only rules for all topics apply to.
const unruled = "\x01"

// Prefixes of subjects with a meaning of their own.
const (
	inboxPrefix    = "_INBOX."
	eventPrefix    = "$JS.EVENT."
	deliveryPrefix = "$JS.ACK."
	restorePrefix  = "$JS.SNAPSHOT.RESTORE."
	backupPrefix   = "$JS.SNAPSHOT.ACK."
)

// publish decides on a message from the client.
func (c *client) publish(s string) verdict {
	switch {
	case strings.HasPrefix(s, privatePrefix):
		return forbidden(write, s)
	case isDomainRequest(s):
		v := forbidden(write, s)
		v.advice = "use JetStream without a domain"
		return v
	case c.super:
		return allowed
	case isRequest(s):
		return c.request(s)
	}
	if v, claimed := c.claims(write, s, false); claimed {
		return v
	}
	if strings.HasPrefix(s, inboxPrefix) { // a response
		return c.denials(write, s, false)
	}
	return c.unclaimed(write, s)
}

// direct decides on a subject to which the client has JetStream or another client send messages.
// That counts as publishing there. It never allows a request, whose body could not be decided on.
func (c *client) direct(to string) verdict {
	if !c.super && isRequest(to) {
		return forbidden(write, to)
	}
	return c.publish(to)
}

// receive decides on a message for the client. ownInbox is set if its subscription names an inbox.
func (c *client) receive(s, reply string, ownInbox bool) verdict {
	if c.super {
		return allowed
	}
	// The server refuses such a reply from clients. The subject is the one that the stream has
	// stored, which may be that of another stream.
	if rest, ok := strings.CutPrefix(reply, deliveryPrefix); ok {
		name := firstToken(rest)
		return firstRefusal(c.stream(read, name), c.denials(read, s, false), c.avoids(read, c.denialsIn(read, name), s))
	}
	if rest, ok := strings.CutPrefix(reply, backupPrefix); ok {
		if v := c.messages(read, firstToken(rest)); !v.Allowed {
			return v
		}
	}
	if name, ok := advisedStream(s); ok {
		if v := c.messages(read, name); !v.Allowed {
			return v
		}
	}
	return c.read(s, false, ownInbox)
}

// subscribe decides on a subscription. One that is allowed can match subjects that are not.
func (c *client) subscribe(filter, queue string) verdict {
	switch {
	case strings.HasPrefix(filter, privatePrefix), strings.HasPrefix(queue, privatePrefix):
		return forbidden(read, filter)
	case c.super:
		return allowed
	case strings.HasPrefix(filter, inboxPrefix):
		return c.inbox(filter)
	}
	v := c.read(filter, true, false)
	if v.Allowed && queue != "" && !subject.Literal(filter) {
		return c.join(filter, queue)
	}
	return v
}

// read decides on reading a subject, or the subjects of a filter in general.
func (c *client) read(s string, isFilter, ownInbox bool) verdict {
	if isRequest(s) || isDomainRequest(s) {
		return forbidden(read, s)
	}
	if v, claimed := c.claims(read, s, isFilter); claimed {
		return v
	}
	if strings.HasPrefix(s, inboxPrefix) {
		if !ownInbox {
			return forbidden(read, s)
		}
		return c.denials(read, s, isFilter)
	}
	if v := c.copies(s, isFilter); !v.Allowed {
		return v
	}
	return c.unclaimed(read, s)
}

// copies decides by the streams that republish to a subject, or to all subjects of a filter. The
// subject that a message had in its stream is not known here.
func (c *client) copies(s string, isFilter bool) verdict {
	v := allowed
	c.rules.republished.Visit(s, func(one *claim) {
		if v.Allowed && (!isFilter || subject.Matches(s, one.filter)) {
			v = c.messages(read, one.topic)
		}
	})
	return v
}

// claims decides by the streams that have a subject, or all subjects of a filter. claimed is false
// if there is none. In a subject, the server takes wildcards for plain tokens.
func (c *client) claims(op kmsg.ACLOperation, s string, isFilter bool) (v verdict, claimed bool) {
	v = allowed
	c.rules.stored.Visit(s, func(one *claim) {
		if v.Allowed && (!isFilter || subject.Matches(s, one.filter)) {
			claimed = true
			v = c.topic(op, one.topic)
			if v.Allowed && len(c.rules.denials) > 0 && (!isFilter || subject.Literal(s)) {
				v = c.transformed(op, one.topic, s)
			}
		}
	})
	if claimed && v.Allowed {
		v = c.denials(op, s, isFilter)
	}
	return v, claimed
}

// transformed decides on the subject that a stream's transform gives to a published message.
func (c *client) transformed(op kmsg.ACLOperation, topic, s string) verdict {
	stored := c.rules.stream(topic).storedAs(s)
	if stored == s {
		return allowed
	}
	return c.avoids(op, c.rules.denials, stored)
}

// unclaimed decides on a subject without a stream, as on a topic with that name. But a prefix that
// ends within a token is meant for topics, and opens no subjects. The topic that the subject names
// must not be denied.
func (c *client) unclaimed(op kmsg.ACLOperation, s string) verdict {
	if strings.HasPrefix(s, eventPrefix) {
		return c.administer()
	}
	if v := c.deniesNamed(op, s); !v.Allowed {
		return v
	}
	v := c.decide(onTopic(op, s))
	if !v.Allowed || c.topic(op, unruled).Allowed {
		return v
	}
	for rule := range c.rules.image.ACLsFor(kmsg.ACLResourceTypeTopic, s) {
		if opensSubjects(rule) && c.who.Concerns(rule, op) {
			return v
		}
	}
	return forbidden(op, s)
}

// OwnInbox returns the subject below which a principal has its private inboxes.
func OwnInbox(principal string) string {
	return inboxPrefix + tokenOf.Replace(strings.TrimPrefix(principal, "User:"))
}

// inbox decides on a subscription to responses.
func (c *client) inbox(filter string) verdict {
	if !namesInbox(filter) {
		return forbidden(read, filter)
	}
	own := OwnInbox(c.who.Principal) + "."
	if c.rules.privateInboxes && !strings.HasPrefix(filter, own) && !c.topic(read, unruled).Allowed {
		return forbidden(read, filter)
	}
	return c.denials(read, filter, true)
}

// namesInbox reports whether a filter is for one inbox, whose name clients choose at random.
func namesInbox(filter string) bool {
	rest, ok := strings.CutPrefix(filter, inboxPrefix)
	return ok && subject.Literal(firstToken(rest))
}

// tokenOf writes what a token cannot have as in a URL. So no user's name contains another.
var tokenOf = strings.NewReplacer("%", "%25", ".", "%2E", "*", "%2A", ">", "%3E",
	" ", "%20", "\t", "%09", "\r", "%0D", "\n", "%0A", "\f", "%0C")

// apiQueue is the queue group in which the nodes take the requests of JetStream's API.
const apiQueue = "troupe"

// join decides on a member of a queue group with wildcards. It has to be allowed all of its
// subjects, because the other members do not get a message that is withheld from it.
func (c *client) join(filter, queue string) verdict {
	if subject.Matches(inboxPrefix+"*", filter) || queue == apiQueue && subject.Overlap(filter, apiPrefix+">") {
		return forbidden(read, filter)
	}
	for _, s := range c.rules.taking(filter) {
		if v := c.topic(read, s.topic); !v.Allowed && overlapsClaim(filter, s.stored) {
			return v
		}
		if s.input != nil && overlapsClaim(filter, s.stored) && subject.Overlap(filter, s.input.source()) {
			if v := c.avoids(read, c.rules.denials, s.input.filter()); !v.Allowed {
				return v
			}
		}
	}
	if c.rules.storesAll(filter) {
		return c.capture(filter)
	}
	return firstRefusal(c.capture(filter), c.avoidsDeniedTopics(read, filter))
}

// capture decides on taking all messages of a filter, apart from those that streams store.
func (c *client) capture(filter string) verdict {
	for s := range inOrder(c.rules.republishers) {
		if !overlapsClaim(filter, s.republished) {
			continue
		}
		if v := c.messages(read, s.topic); !v.Allowed {
			return v
		}
	}
	return firstRefusal(c.avoids(read, c.rules.denials, filter), c.advisories(filter))
}

func overlapsClaim(filter string, all []*claim) bool {
	return slices.ContainsFunc(all, func(one *claim) bool { return subject.Overlap(filter, one.filter) })
}

func firstToken(s string) string {
	token, _, _ := strings.Cut(s, ".")
	return token
}
