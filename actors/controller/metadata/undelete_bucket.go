package metadata

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// bucketKind is how NATS clients derive a stream's name and subjects from the name of a bucket.
type bucketKind struct{ noun, topic, subject string }

var (
	keyValueBucket = bucketKind{"key-value bucket", "KV_", "$KV."}
	objectStore    = bucketKind{"object store", "OBJ_", "$O."}
)

// prefix returns the beginning of all subjects of the bucket in a topic; empty if no bucket of this
// kind can have that topic.
func (k bucketKind) prefix(topic string) string {
	bucket, isOfKind := strings.CutPrefix(topic, k.topic)
	if !isOfKind || bucket == "" || strings.Contains(bucket, ".") {
		return ""
	}
	return k.subject + bucket + "."
}

// renameBucket returns the overrides with which a bucket has its keys under its new name. Records
// have their subjects without the prefix, so only settings change. Other topics keep theirs.
func (u undeletion) renameBucket(own image.Overrides) (image.Overrides, message.Problem) {
	name, former := u.request.Name, u.topic.Deletion().Name
	kind := keyValueBucket
	if objectStore.prefix(former) != "" {
		kind = objectStore
	}
	from, to, subjects := kind.prefix(former), kind.prefix(name), setting.Subjects(own["nats.subjects"])
	isOfBucket := func(s string) bool { return strings.HasPrefix(s, from) }
	if name == former || from == "" || !slices.ContainsFunc(subjects, isOfBucket) {
		return own, message.Problem{}
	}
	if to == "" {
		return nil, refuse(message.InvalidTopicException, "Clients would not find the keys of the %s %s under "+
			"the name %s: choose one that begins with %s and has no dot.", kind.noun, former, name, kind.topic)
	}
	prefix := string(keyPrefix(own))
	if !isOfBucket(prefix) || mapsSubjects(own, from) {
		return nil, refuse(message.InvalidRequest, "The keys of the %s %s cannot follow it to another name, because "+
			"it has other subjects, sources or a mapping of subjects: undelete it under its own name.", kind.noun, former)
	}
	for i, s := range subjects {
		if isOfBucket(s) {
			subjects[i] = to + s[len(from):]
		}
	}
	renamed := slices.DeleteFunc(slices.Clone(subjects), func(s string) bool { return !strings.HasPrefix(s, to) })
	if taken, _, owner := u.task.image().OverlappingSubjects(name, renamed); owner != "" {
		return nil, refuse(message.InvalidRequest, "The %s needs the subject %s, which belongs to the topic %s.",
			kind.noun, taken, owner)
	}
	if kind == objectStore {
		u.warn("the descriptions of its objects, and links to them, still name the bucket %s", former[len(kind.topic):])
	}
	next := own.With("nats.subjects", new(setting.JoinSubjects(subjects)))
	next = next.With("nats.prefix", new(to+prefix[len(from):]))
	return u.task.keepHistory(name, own, next), message.Problem{}
}

// mapsSubjects reports whether a stream copies others, or maps subjects with a prefix.
func mapsSubjects(own image.Overrides, prefix string) bool {
	c := config.FromTopic("", &setting.Topic{NATSStream: own["nats.stream"]}, 1).Stream
	isRepublished := c.RePublish != nil && strings.HasPrefix(c.RePublish.Source, prefix)
	return isRepublished || c.SubjectTransform != nil || len(c.Sources) > 0
}
