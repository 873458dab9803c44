package rights

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/subject"
	"github.com/troupe-broker/troupe/actors/stream/config"
)

// Rules are the access rules of an image, and the subjects that they protect. They never change,
// and all connections share them.
type Rules struct {
	policy         *access.Policy
	privateInboxes bool
	image          *image.Image
	// streams are in the order of their topics' names.
	streams []*stream
	// stored finds the streams that store a subject, and republished those that publish their
	// messages there.
	stored, republished subject.Routes[*claim]
	// denials are the rules that deny subjects by name, for whichever principal. denied finds them.
	denials []*denial
	denied  subject.Routes[*denial]
}

// stream is a topic that NATS clients see.
type stream struct {
	topic string
	// definition and subjects are the texts of its settings.
	definition, subjects string
	stored, republished  []*claim
}

// claim is a filter whose messages are records of a topic.
type claim struct{ filter, topic string }

// denial is a rule that denies the subjects of a filter.
type denial struct {
	filter string
	rule   *message.ACL
}

// NewRules returns the rules of a node without metadata. With private inboxes, a client that may
// not read all topics receives responses only on subjects with its name.
func NewRules(policy *access.Policy, privateInboxes bool) *Rules {
	return &Rules{policy: policy, privateInboxes: privateInboxes, image: image.Empty()}
}

// For returns the rules of another image. They are r itself if no rule and no stream differs.
func (r *Rules) For(img *image.Image) *Rules {
	streams := r.streamsOf(img)
	if img.ACLVersion() == r.image.ACLVersion() && slices.Equal(streams, r.streams) {
		return r
	}
	next := &Rules{policy: r.policy, privateInboxes: r.privateInboxes, image: img, streams: streams}
	for _, s := range streams {
		for _, c := range s.stored {
			next.stored.Add(c.filter, c)
		}
		for _, c := range s.republished {
			next.republished.Add(c.filter, c)
		}
	}
	for rule := range img.ACLs() {
		if rule.ResourceType != kmsg.ACLResourceTypeTopic || rule.Permission != kmsg.ACLPermissionTypeDeny {
			continue
		}
		if filter, exact := filterOf(rule); exact {
			d := &denial{filter, rule}
			next.denials = append(next.denials, d)
			next.denied.Add(filter, d)
		}
	}
	return next
}

// streamsOf returns the streams of an image. Those that have not changed are the same as in r.
func (r *Rules) streamsOf(img *image.Image) (all []*stream) {
	known := r.streams
	for topic, own := range img.Configured(message.ResourceTopic) {
		if !config.IsStream(own) {
			continue
		}
		for len(known) > 0 && known[0].topic < topic {
			known = known[1:]
		}
		definition, subjects := own["nats.stream"], own["nats.subjects"]
		if len(known) > 0 && known[0].topic == topic && known[0].definition == definition && known[0].subjects == subjects {
			all = append(all, known[0])
		} else {
			all = append(all, newStream(topic, definition, subjects))
		}
	}
	return all
}

func newStream(topic, definition, subjects string) *stream {
	s := &stream{topic: topic, definition: definition, subjects: subjects}
	c := config.FromTopic(topic, &setting.Topic{NATSStream: definition, NATSSubjects: subjects}, 1).Stream
	for _, filter := range c.Subjects {
		s.stored = append(s.stored, &claim{filter, topic})
	}
	if to := c.RePublish; to != nil && to.Destination != "" {
		s.republished = []*claim{{destinations(to.Destination), topic}}
	} else if to != nil { // the messages keep their subjects
		s.republished = []*claim{{cmp.Or(to.Source, ">"), topic}}
	}
	return s
}

// destinations returns a filter for all subjects that a subject transform can produce.
func destinations(pattern string) string {
	tokens := strings.Split(pattern, ".")
	for i, token := range tokens {
		name := strings.ToLower(token)
		switch {
		case strings.HasPrefix(name, "{{") && (strings.Contains(name, "split") || strings.Contains(name, "slice")):
			return strings.Join(append(tokens[:i], ">"), ".") // any number of tokens
		case strings.HasPrefix(name, "{{"), len(name) > 1 && name[0] == '$' && strings.Trim(name[1:], "+-0123456789") == "":
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens, ".")
}

// filterOf returns the subjects that a rule's pattern stands for. exact is false if no filter does:
// NATS has no part of a token, so a prefix has to end with a dot.
func filterOf(a *message.ACL) (filter string, exact bool) {
	if a.Pattern == kmsg.ACLResourcePatternTypeLiteral {
		return a.Name, subject.Literal(a.Name) && !strings.HasPrefix(a.Name, "$")
	}
	begin, dotted := strings.CutSuffix(a.Name, ".")
	return a.Name + ">", dotted && subject.Literal(begin) && !strings.HasPrefix(begin, "$")
}

// MayRespond reports whether a response or delivery may go to a subject. A client chooses that
// subject, and could otherwise write to a stream, or send another node a request, without the right
// to.
func (r *Rules) MayRespond(to string) bool {
	stored := false
	r.stored.Visit(to, func(*claim) { stored = true })
	return !stored && !strings.HasPrefix(to, "$JS.")
}
