package config

import (
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// defaultLimit replaces 0 and other numbers that stand for no limit by -1.
func defaultLimit[T int | int32 | int64](limits ...*T) {
	for _, l := range limits {
		if *l <= 0 {
			*l = -1
		}
	}
}

// FirstMax is the largest first sequence that a stream can begin with.
const FirstMax = 1 << 40

// CheckStream fills in defaults, and returns what is wrong with a stream's configuration.
func CheckStream(c *server.StreamConfig, find Finder) *server.ApiError {
	c.Metadata = withoutLevels(c.Metadata)
	if !ValidName(c.Name) {
		return Invalid(`stream name is required and can not contain '.', '*', '>', '\', '/'`)
	}
	if len(c.Name) > 249 {
		return Invalid("stream name is too long, maximum allowed is 249")
	}
	if len(c.Description) > server.JSMaxDescriptionLen {
		return Invalid("stream description is too long, maximum allowed is %d", server.JSMaxDescriptionLen)
	}
	if metadataBytes(c.Metadata) > server.JSMaxMetadataLen {
		return Invalid("stream metadata exceeds maximum size of %d bytes", server.JSMaxMetadataLen)
	}
	defaultLimit(&c.MaxMsgs, &c.MaxBytes, &c.MaxMsgsPer)
	defaultLimit(&c.MaxMsgSize)
	defaultLimit(&c.MaxConsumers)
	if c.Storage == 0 {
		c.Storage = server.FileStorage
	}
	switch {
	case c.Replicas < 0:
		return server.NewJSReplicasCountCannotBeNegativeError()
	case c.Replicas > server.StreamMaxReplicas:
		return Invalid("maximum replicas is %d", server.StreamMaxReplicas)
	}
	if c.FirstSeq > FirstMax {
		return Invalid("the first sequence can be at most %d", uint64(FirstMax))
	}
	c.Replicas = max(c.Replicas, 1)
	if err := checkTimes(c); err != nil {
		return err
	}
	if err := checkFeatures(c); err != nil {
		return err
	}
	if c.Placement != nil && Same(c.Placement, &server.Placement{}) {
		c.Placement = nil
	}
	copies := func(c *server.StreamConfig) *server.ApiError { return checkOrigins(c, find) }
	for _, check := range []func(*server.StreamConfig) *server.ApiError{checkMirror, checkSources, copies, checkSubjects, checkMappings} {
		if err := check(c); err != nil {
			return err
		}
	}
	if c.Placement != nil && c.Placement.Preferred != "" {
		return Invalid("preferred server not permitted in placement")
	}
	return nil
}

func metadataBytes(m map[string]string) (n int) {
	for k, v := range m {
		n += len(k) + len(v)
	}
	return n
}

// checkTimes checks the age of messages and the duplicate window.
func checkTimes(c *server.StreamConfig) *server.ApiError {
	switch {
	case c.MaxAge < 0:
		return Invalid("max age can not be negative")
	case c.MaxAge != 0 && c.MaxAge < 100*time.Millisecond:
		return Invalid("max age needs to be >= 100ms")
	case c.Duplicates < 0:
		return Invalid("duplicates window can not be negative")
	}
	if c.Duplicates == 0 && c.Mirror == nil && len(c.Sources) == 0 {
		c.Duplicates = server.StreamDefaultDuplicatesWindow
		if c.MaxAge != 0 {
			c.Duplicates = min(c.Duplicates, c.MaxAge)
		}
	}
	switch {
	case c.MaxAge != 0 && c.Duplicates > c.MaxAge:
		return Invalid("duplicates window can not be larger then max age")
	case c.Duplicates > 0 && c.Duplicates < 100*time.Millisecond:
		return Invalid("duplicates window needs to be >= 100ms")
	}
	return nil
}

// checkFeatures checks options that contradict each other.
func checkFeatures(c *server.StreamConfig) *server.ApiError {
	switch {
	case c.DenyPurge && c.AllowRollup:
		return Invalid("roll-ups require the purge permission")
	case c.AllowMsgCounter && c.Discard == server.DiscardNew:
		return Invalid("counter stream cannot use discard new")
	case c.AllowMsgCounter && c.AllowMsgTTL:
		return Invalid("counter stream cannot use message TTLs")
	case c.AllowMsgCounter && c.AllowMsgSchedules:
		return Invalid("counter stream cannot use message schedules")
	case c.AllowMsgCounter && c.Retention != server.LimitsPolicy:
		return Invalid("counter stream can only use limits retention")
	case c.DiscardNewPer && c.Discard != server.DiscardNew:
		return Invalid("discard new per subject requires discard new policy to be set")
	case c.DiscardNewPer && c.MaxMsgsPer <= 0:
		return Invalid("discard new per subject requires max msgs per subject > 0")
	case c.PersistMode == server.AsyncPersistMode && c.Storage != server.FileStorage:
		return Invalid("async persist mode is only supported on file storage")
	case c.PersistMode == server.AsyncPersistMode && c.Replicas > 1:
		return Invalid("async persist mode is not supported on replicated streams")
	case c.PersistMode == server.AsyncPersistMode && c.AllowAtomicPublish:
		return Invalid("async persist mode is not supported with atomic batch publish")
	case c.SubjectDeleteMarkerTTL < 0:
		return Invalid("subject delete marker TTL must not be negative")
	case c.SubjectDeleteMarkerTTL > 0 && c.SubjectDeleteMarkerTTL < time.Second:
		return Invalid("subject delete marker TTL must be at least 1 second")
	}
	if c.AllowMsgSchedules {
		if c.Discard == server.DiscardNew {
			return Invalid("message scheduling cannot use discard new")
		}
		c.AllowRollup = true
		c.DenyPurge = false
	}
	if c.SubjectDeleteMarkerTTL > 0 {
		c.AllowMsgTTL = true
		c.AllowRollup = true
		c.DenyPurge = false
	}
	return nil
}

// checkSubjects checks the subjects of a stream. Without any, it has that of its name.
func checkSubjects(c *server.StreamConfig) *server.ApiError {
	if len(c.Subjects) == 0 && len(c.Sources) == 0 && c.Mirror == nil {
		c.Subjects = []string{c.Name}
	}
	for _, s := range c.Subjects {
		if err := checkSubject(s, c.NoAck); err != nil {
			return err
		}
	}
	later, earlier, found := subject.FindPair(c.Subjects, nil)
	switch {
	case !found:
		return nil
	case c.Subjects[later] == c.Subjects[earlier]:
		return Invalid("duplicate subjects detected")
	}
	return Invalid("subject %q overlaps with %q", c.Subjects[later], c.Subjects[earlier])
}

// checkSubject checks one subject. A stream that acknowledges messages must not take requests,
// whose senders would get that acknowledgement as their response.
func checkSubject(s string, noAck bool) *server.ApiError {
	switch {
	case !subject.Valid(s):
		return Invalid("invalid subject")
	case !slices.Equal(setting.Subjects(setting.JoinSubjects([]string{s})), []string{s}):
		return Invalid("the subject %q cannot be written in the topic setting nats.subjects", s)
	case noAck:
		return nil
	case s == ">":
		return Invalid("capturing all subjects requires no-ack to be true")
	case subject.Overlap(s, "$JS.>") && !strings.HasPrefix(s, "$JS.EVENT."), subject.Overlap(s, "$JSC.>"), subject.Overlap(s, "$NRG.>"):
		return Invalid("subjects that overlap with jetstream api require no-ack to be true")
	case subject.Overlap(s, "$SYS.>") && !strings.HasPrefix(s, "$SYS.ACCOUNT."):
		return Invalid("subjects that overlap with system api require no-ack to be true")
	}
	return nil
}

// CheckUpdate returns why a stream cannot get another configuration, which was checked on its own.
func CheckUpdate(before, c *server.StreamConfig) *server.ApiError {
	switch {
	case c.Name != before.Name:
		return Invalid("stream configuration name must match original")
	case c.Storage != before.Storage:
		return Invalid("stream configuration update can not change storage type")
	case c.Retention != before.Retention && (before.Retention == server.WorkQueuePolicy || c.Retention == server.WorkQueuePolicy):
		return Invalid("stream configuration update can not change retention policy to/from workqueue")
	case before.Sealed && !c.Sealed:
		return Invalid("stream configuration update can not unseal a sealed stream")
	case before.DenyDelete && !c.DenyDelete:
		return Invalid("stream configuration update can not cancel deny message deletes")
	case before.DenyPurge && !c.DenyPurge:
		return Invalid("stream configuration update can not cancel deny purge")
	case before.AllowMsgTTL && !c.AllowMsgTTL:
		return Invalid("message TTL status can not be disabled")
	case before.AllowMsgSchedules && !c.AllowMsgSchedules:
		return Invalid("message schedules can not be disabled")
	case before.AllowMsgCounter != c.AllowMsgCounter:
		return Invalid("stream configuration update can not change message counter setting")
	case before.PersistMode != c.PersistMode:
		return Invalid("stream configuration update can not change persist mode")
	case c.Mirror != nil && !Same(c.Mirror, before.Mirror):
		return server.NewJSStreamMirrorNotUpdatableError()
	}
	if c.Sealed {
		c.MaxAge = 0
		c.Discard = server.DiscardNew
		c.DenyDelete = true
		c.DenyPurge = true
		c.AllowRollup = false
	}
	return nil
}
