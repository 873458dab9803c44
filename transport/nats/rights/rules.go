package rights

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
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
	// holds are filters for the subjects of its messages, without those that it copies from the topics
	// in origins.
	holds, origins []string
	// input is its subject transform; nil: it has none. renames are those of its origins.
	input   *mapping
	renames []*mapping
	// transform applies input; nil if that gives random subjects.
	transform server.SubjectTransformer
	// removesConsumed is set if messages stay only while a consumer needs them.
	removesConsumed bool
}

// claim is a filter whose messages are records of a topic.
type claim struct{ filter, topic string }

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
		if d := newDenial(rule); d != nil {
			next.denials = append(next.denials, d)
			next.denied.Add(d.filter, d)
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
	d := config.FromTopic(topic, &setting.Topic{NATSStream: definition, NATSSubjects: subjects}, 1)
	s.removesConsumed = d.Stream.Retention != server.LimitsPolicy
	for _, filter := range d.Stream.Subjects {
		s.stored = append(s.stored, &claim{filter, topic})
	}
	var stored storedPlan
	_ = json.Unmarshal([]byte(definition), &stored) // a topic may have none
	if to := stored.Config.Republish; to != nil {
		s.republished = []*claim{{to.filter(), topic}}
	}
	s.holds = slices.Concat(d.Stream.Subjects, stored.Config.transformed())
	if d.Shared && d.Prefix != "" { // Kafka's clients write any key
		s.holds = append(s.holds, string(d.Prefix)+">")
	}
	for _, o := range stored.Config.origins() {
		from, _ := config.TopicOf(o.Name)
		s.origins = append(s.origins, from)
		s.renames = append(s.renames, o.Transforms...)
	}
	s.renames = slices.DeleteFunc(s.renames, func(m *mapping) bool { return m == nil || m.Dest == "" })
	if m := stored.Config.Transform; m != nil && m.Dest != "" {
		s.input = m
		if t, err := server.NewSubjectTransform(m.source(), m.Dest); err == nil && !strings.Contains(strings.ToLower(m.Dest), "random") {
			s.transform = t
		}
	}
	return s
}

// storedAs returns the subject that a published message gets in the stream, or a filter for it if
// that is not known in advance.
func (s *stream) storedAs(published string) string {
	if s == nil || s.input == nil || !subject.Matches(published, s.input.source()) {
		return published
	}
	if s.transform != nil {
		if stored, err := s.transform.Match(published); err == nil {
			return stored
		}
	}
	return s.input.filter()
}

// reachedFrom returns a topic, and those that can get its messages by republishing.
func (r *Rules) reachedFrom(topic string) []string {
	topics := []string{topic}
	for i := 0; i < len(topics); i++ {
		from := r.stream(topics[i])
		if from == nil || from.republished == nil {
			continue
		}
		for _, to := range r.streams {
			if overlapsClaim(from.republished[0].filter, to.stored) && !slices.Contains(topics, to.topic) {
				topics = append(topics, to.topic)
			}
		}
	}
	return topics
}

// stream returns that of a topic; nil if it has none.
func (r *Rules) stream(topic string) *stream {
	i, found := slices.BinarySearchFunc(r.streams, topic, func(s *stream, topic string) int { return cmp.Compare(s.topic, topic) })
	if !found {
		return nil
	}
	return r.streams[i]
}

// removesConsumed reports whether a stream has interest or work-queue retention.
func (r *Rules) removesConsumed(name string) bool {
	topic, _ := config.TopicOf(name)
	s := r.stream(topic)
	return s != nil && s.removesConsumed
}

// subjectsIn returns filters for the subjects of a stream's messages, copies included, and the
// transforms that copies have passed.
func (r *Rules) subjectsIn(topic string) (filters []string, renames []*mapping) {
	topics := []string{topic}
	for i := 0; i < len(topics); i++ {
		s := r.stream(topics[i])
		if s == nil {
			continue
		}
		filters = append(filters, s.holds...)
		renames = append(renames, s.renames...)
		if s.input != nil && len(s.origins) > 0 {
			renames = append(renames, s.input)
		}
		for _, from := range s.origins {
			if !slices.Contains(topics, from) {
				topics = append(topics, from)
			}
		}
	}
	return filters, renames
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

// opensSubjects reports whether a rule that allows is meant for subjects, too. NATS has no part of
// a token, so a prefix has to end with a dot.
func opensSubjects(a *message.ACL) bool {
	begin, dotted := strings.CutSuffix(a.Name, ".")
	return dotted == (a.Pattern == kmsg.ACLResourcePatternTypePrefixed) && subject.Literal(begin) && !strings.HasPrefix(begin, "$")
}

// MayRespond reports whether a response or delivery may go to a subject. A client chooses that
// subject, and could otherwise write to a stream, or send another node a request, without the right
// to.
func (r *Rules) MayRespond(to string) bool {
	stored := false
	r.stored.Visit(to, func(*claim) { stored = true })
	return !stored && !strings.HasPrefix(to, "$JS.")
}
