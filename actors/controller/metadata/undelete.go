package metadata

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// undeletion is an UndeleteTopic that is being decided.
type undeletion struct {
	task    *task
	request *message.UndeleteTopic
	topic   *image.Topic
	answer  *message.TopicUndeleted
}

// undeleteTopic gives a deleted topic a name again. A repeated request succeeds without a change.
func undeleteTopic(t *task, m *message.UndeleteTopic) *message.TopicUndeleted {
	answer := &message.TopicUndeleted{RetentionMillis: -1, RetentionBytes: -1}
	switch topic := t.image().StoredTopicByAnyID(m.ID); {
	case topic == nil:
		answer.Problem = refuse(message.UnknownTopicID, "The topic was purged.")
	case topic.IsDeleted():
		answer.Problem = t.attempt(!m.ValidateOnly, func(t *task) message.Problem {
			return undeletion{t, m, topic, answer}.decide()
		})
	case topic.Name != m.Name:
		answer.Problem = refuse(message.InvalidRequest, "The topic is not deleted, and has the name %s.", topic.Name)
	}
	return answer
}

func (u undeletion) decide() message.Problem {
	t, name := u.task, u.request.Name
	if p := u.claimName(); p.Code != message.OK {
		return p
	}
	own := t.image().Config(message.ResourceTopic, u.topic.Name)
	next, p := u.settings(own)
	if p.Code != message.OK {
		return p
	}
	u.separateIDs()
	t.collect(&message.TopicNameRecord{ID: u.topic.ID, Name: name, Deletions: u.topic.Deletions})
	t.collect(configChanges(message.Resource{Kind: message.ResourceTopic, Name: name}, own, next)...)
	if former := u.topic.Deletion().Name; name != former {
		// Retention must ask the queues before their coordinators have announced the new name.
		for _, group := range t.image().QueuesOf(former) {
			of := message.Resource{Kind: message.ResourceQueue, Name: group}
			t.collect(&message.ConfigRecord{Resource: of, Key: name, Value: new("true")})
		}
		if u.topic.Mirror != nil {
			t.collect(&message.MirroredTopicRecord{Topic: u.topic.ID, Gone: true})
		}
	}
	u.reportRetention(setting.TopicFrom(next, t.layers()))
	return message.Problem{}
}

// separateIDs keeps the id that clients know from serving a new name.
func (u undeletion) separateIDs() {
	former := u.topic.Deletion().Name
	if u.request.Name != former && u.topic.IDName == "" {
		u.task.collect(&message.IDNameRecord{ID: u.topic.ID, Name: former})
	}
}

// claimName refuses a name that is taken, or that the ACLs protect less than the former one. It
// deletes the topic that the request replaces.
func (u undeletion) claimName() message.Problem {
	t, name, former := u.task, u.request.Name, u.topic.Deletion().Name
	if other := t.image().Topic(name); other != nil && other.ID == u.request.Replaces && name == former {
		u.warn("the empty topic that had taken the name %s is deleted", name)
		t.collect(deletionRecords(t, other, &message.DeleteTopics{})...)
		return message.Problem{}
	}
	if p := t.checkTopicName(name); p.Code != message.OK || name == former {
		return p
	}
	if protocol.StateOf(name) != "" {
		return refuse(message.InvalidTopicException, "The name %s is reserved for the cluster's own topic.", name)
	}
	if p := checkNameLimit(t.image(), t.layers(), name); p.Code != message.OK {
		return p
	}
	if u.request.SkipRules || t.layers().Text("authorizer.class.name") == "" {
		return message.Problem{}
	}
	var rules []message.ACL
	for a := range t.image().ACLs() {
		if a.ResourceType == kmsg.ACLResourceTypeTopic {
			rules = append(rules, *a)
		}
	}
	had, has := message.RulesOfTopic(rules, former), message.RulesOfTopic(rules, name)
	warning, err := had.CheckRename(has, t.layers().Bool("allow.everyone.if.no.acl.found"))
	if err != nil {
		return refuse(message.PolicyViolation, "%s", err)
	}
	if warning != "" {
		u.warn("%s", warning)
	}
	return message.Problem{}
}

// undeleteSettings are the settings that can change in an undelete, because they would delete
// records before an operator could change them.
var undeleteSettings = []string{"cleanup.policy", "retention.bytes", "retention.ms", protocol.RetentionPausedUntil}

// settings returns the overrides with which the topic returns.
func (u undeletion) settings(own image.Overrides) (image.Overrides, message.Problem) {
	t, name := u.task, u.request.Name
	if p := checkNewConfigs(u.request.Configs); p.Code != message.OK {
		return nil, p
	}
	next, p := u.renameBucket(own)
	if p.Code != message.OK {
		return nil, p
	}
	next = u.withoutTakenSubjects(next)
	for _, c := range u.request.Configs {
		if !slices.Contains(undeleteSettings, c.Name) {
			return nil, refuse(message.InvalidConfig, "An undelete can only set %s: change %s afterwards.",
				strings.Join(undeleteSettings, ", "), c.Name)
		}
		if c.Name == protocol.RetentionPausedUntil && *c.Value != "" {
			c.Value = new(setting.LaterPause(own[c.Name], *c.Value))
		}
		next = next.With(c.Name, c.Value)
	}
	if former := u.topic.Deletion().Name; name != former {
		origins := append(setting.Elements(own[protocol.OriginTopics]), former)
		slices.Sort(origins)
		next = next.With(protocol.OriginTopics, new(strings.Join(slices.Compact(origins), ",")))
	}
	err := t.layers().CheckTopic(next, overridesOf(u.request.Configs))
	if err == nil {
		err = t.checkStreamPromises(name, own, next)
	}
	if err != nil {
		return nil, refuse(message.InvalidConfig, "%s", err)
	}
	return next, message.Problem{}
}

// withoutTakenSubjects leaves subjects to the streams that have taken them. The topic's messages
// keep their subjects.
func (u undeletion) withoutTakenSubjects(own image.Overrides) image.Overrides {
	subjects, next := setting.Subjects(own["nats.subjects"]), own
	for {
		taken, _, owner := u.task.image().OverlappingSubjects(u.request.Name, subjects)
		if owner == "" {
			break
		}
		u.warn("the subject %s stays with the topic %s, which has taken it", taken, owner)
		subjects = slices.DeleteFunc(subjects, func(s string) bool { return s == taken })
		next = own.With("nats.subjects", new(setting.JoinSubjects(subjects)))
	}
	if next["nats.subjects"] == own["nats.subjects"] {
		return own
	}
	change := &message.AlterResource{Resource: message.Resource{Kind: message.ResourceTopic}}
	if prefix := keptKeyPrefix(change, own, next); prefix != nil {
		next = next.With("nats.prefix", prefix)
	}
	return u.task.keepHistory(u.request.Name, own, next)
}

func (u undeletion) reportRetention(is setting.Topic) {
	if is.CleanupDelete {
		u.answer.RetentionMillis = is.RetentionMillis
		u.answer.RetentionBytes = is.RetentionBytes
	}
	if age := config.FromTopic(u.request.Name, &is, 1).Stream.MaxAge; age > 0 {
		u.warn("the stream deletes the messages that are older than its max_age of %s", age)
		if u.answer.RetentionMillis < 0 || age.Milliseconds() < u.answer.RetentionMillis {
			u.answer.RetentionMillis = age.Milliseconds()
		}
	}
}

func (u undeletion) warn(format string, args ...any) {
	u.answer.Warnings = append(u.answer.Warnings, fmt.Sprintf(format, args...))
}
