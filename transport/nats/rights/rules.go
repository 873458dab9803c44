package rights

import (
	"cmp"
	"encoding/json"
	"iter"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/sorted"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Rules are the access rules of an image, and the subjects that they protect. They never change,
// and all connections share them.
type Rules struct {
	policy         *access.Policy
	privateInboxes bool
	image          *image.Image
	// streams are by the names of their topics. republishers are the ones that republish.
	streams, republishers sorted.Map[*stream]
	// stored finds the streams that store a subject, and republished those that publish their
	// messages there.
	stored, republished image.Filters[*claim]
	// denials are the rules that deny subjects by name, for whichever principal. denied finds them.
	denials []*denial
	denied  subject.Routes[*denial]
}

// stream is a topic that NATS clients see.
type stream struct {
	topic               string
	settings            streamSettings
	stored, republished []*claim
	// subjects are those of stored. During a restore, they are those that it takes afterwards.
	subjects []string
	holder   *config.Holder
	// input is its subject transform; nil: it has none.
	input *mapping
	// transform applies input; nil if that gives random subjects.
	transform server.SubjectTransformer
	// removesConsumed is set if messages stay only while a consumer needs them.
	removesConsumed bool
}

// streamSettings has the values of image.StreamSettings. They are empty without a stream.
type streamSettings [len(image.StreamSettings)]string

func settingsOf(own image.Overrides) (values streamSettings) {
	if own.IsStream() {
		for i, name := range image.StreamSettings {
			values[i] = own[name]
		}
	}
	return values
}

// claim is a filter whose messages are records of a topic.
type claim struct{ filter, topic string }

// NewRules returns the rules of a node without metadata. With private inboxes, a client that may
// not read all topics receives responses only on subjects with its name.
func NewRules(policy *access.Policy, privateInboxes bool) *Rules {
	return &Rules{policy: policy, privateInboxes: privateInboxes, image: image.Empty(),
		streams: sorted.NewMap[*stream](), republishers: sorted.NewMap[*stream]()}
}

// For returns the rules of another image. They are r itself if no rule and no stream differs, and
// else share the unchanged streams with r. Calls on the same rules must not overlap.
func (r *Rules) For(img *image.Image) *Rules {
	changed := slices.DeleteFunc(img.StreamsChangedSince(r.image), func(topic string) bool {
		return cmp.Or(r.stream(topic), &stream{}).settings == settingsOf(img.Config(message.ResourceTopic, topic))
	})
	hasSameACLs := img.ACLVersion() == r.image.ACLVersion()
	if hasSameACLs && len(changed) == 0 {
		return r
	}
	next := *r
	next.image = img
	next.streams = r.streams.Copy()
	next.republishers = r.republishers.Copy()
	for _, topic := range changed {
		next.removeStream(topic)
		if own := img.Config(message.ResourceTopic, topic); own.IsStream() {
			next.addStream(newStream(topic, own))
		}
	}
	if !hasSameACLs {
		next.readDenials()
	}
	return &next
}

func (r *Rules) addStream(s *stream) {
	r.streams.Set(s.topic, s)
	for _, c := range s.stored {
		r.stored = r.stored.With(c.filter, c)
	}
	for _, c := range s.republished {
		r.republishers.Set(s.topic, s)
		r.republished = r.republished.With(c.filter, c)
	}
}

func (r *Rules) removeStream(topic string) {
	s, found := r.streams.Delete(topic)
	if !found {
		return
	}
	r.republishers.Delete(topic)
	for _, c := range s.stored {
		r.stored = r.stored.Without(c.filter, c)
	}
	for _, c := range s.republished {
		r.republished = r.republished.Without(c.filter, c)
	}
}

func (r *Rules) readDenials() {
	r.denials = nil
	r.denied = subject.Routes[*denial]{}
	for rule := range r.image.TopicDenies() {
		if d := config.NewDenial(rule); d != nil {
			r.denials = append(r.denials, d)
			r.denied.Add(d.Filter, d)
		}
	}
}

// inOrder returns streams in the order of their topics' names.
func inOrder(streams sorted.Map[*stream]) iter.Seq[*stream] {
	return func(yield func(*stream) bool) {
		streams.Ascend("", func(_ string, s *stream) bool { return yield(s) })
	}
}

// taking returns the streams with subjects that overlap with a filter, now or after a restore.
func (r *Rules) taking(filter string) (all []*stream) {
	for _, topic := range r.image.StreamsTaking(filter) {
		all = append(all, r.stream(topic))
	}
	return all
}

func newStream(topic string, own image.Overrides) *stream {
	s := &stream{topic: topic, settings: settingsOf(own), subjects: setting.Subjects(own["nats.subjects"]),
		holder: config.NewHolder(own)}
	definition := own["nats.stream"]
	d := config.FromTopic(topic, &setting.Topic{NATSStream: definition, NATSSubjects: own["nats.subjects"]}, 1)
	s.removesConsumed = d.Stream.Retention != server.LimitsPolicy
	for _, filter := range d.Stream.Subjects {
		s.stored = append(s.stored, &claim{filter, topic})
	}
	var stored storedPlan
	_ = json.Unmarshal([]byte(definition), &stored) // a topic may have none
	if to := stored.Config.Republish; to != nil {
		s.republished = []*claim{{to.filter(), topic}}
	}
	if d.Restoring { // a backup can have any subject
		s.holder.Subjects = append(s.holder.Subjects, ">")
	}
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

// reachedFrom returns a topic, and those that can get its messages by republishing. Mirrors and
// sources are followed, because they republish their copies.
func (r *Rules) reachedFrom(topic string) []string {
	topics, passed := []string{topic}, []string{topic}
	for i := 0; i < len(passed); i++ {
		for _, copier := range r.image.CopiesOf(passed[i]) {
			if r.stream(copier) != nil {
				passed = appendNew(passed, copier)
			}
		}
		from := r.stream(passed[i])
		if from == nil || from.republished == nil {
			continue
		}
		for _, to := range r.taking(from.republished[0].filter) {
			if overlapsClaim(from.republished[0].filter, to.stored) {
				topics = appendNew(topics, to.topic)
				passed = appendNew(passed, to.topic)
			}
		}
	}
	return topics
}

func appendNew(all []string, more ...string) []string {
	for _, one := range more {
		if !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	return all
}

// stream returns that of a topic; nil if it has none.
func (r *Rules) stream(topic string) *stream {
	s, _ := r.streams.Get(topic)
	return s
}

// removesConsumed reports whether a stream has interest or work-queue retention.
func (r *Rules) removesConsumed(name string) bool {
	topic, _ := config.TopicOf(name)
	s := r.stream(topic)
	return s != nil && s.removesConsumed
}

// contentsOf is config.ContentsOf from the parsed streams, where one that is being restored can
// have any subject.
func (r *Rules) contentsOf(topic string) config.Contents {
	find := func(topic string) *config.Holder {
		if s := r.stream(topic); s != nil {
			return s.holder
		}
		return nil
	}
	h := find(topic)
	if h == nil { // it may have been a stream
		h = config.NewHolder(r.image.Config(message.ResourceTopic, topic))
	}
	return h.WithCopies(find)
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
func (r *Rules) MayRespond(to string) bool { return !r.stores(to) && !strings.HasPrefix(to, "$JS.") }

// storesAll reports whether one stream takes all subjects of a filter.
func (r *Rules) storesAll(filter string) (stored bool) {
	r.stored.Visit(filter, func(one *claim) { stored = stored || subject.Matches(filter, one.filter) })
	return stored
}

// stores reports whether a stream takes the messages of a subject.
func (r *Rules) stores(s string) (stored bool) {
	r.stored.Visit(s, func(*claim) { stored = true })
	return stored
}
