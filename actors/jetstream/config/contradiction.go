package config

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// RevivesReplaced reports whether a topic's stream would get back the messages that newer ones have
// replaced. Only the topic's compaction makes them stay removed when a replica reads its log again.
func RevivesReplaced(stream string, before, after *setting.Topic) bool {
	endsCompaction := before.CleanupCompact && !after.CleanupCompact
	if !endsCompaction || !before.IsStream() || !after.IsStream() {
		return false
	}
	was, is := FromTopic(stream, before, 1), FromTopic(stream, after, 1)
	return is.Shared && was.Stream.MaxMsgsPer == 1 && is.Stream.MaxMsgsPer != 1
}

// Contradictions describes each setting by which a topic's log would remove messages that the
// configuration of its stream promises to keep. A stream without a limit of age or size leaves that
// to the topic.
func Contradictions(stream string, t *setting.Topic) (all []string) {
	d := FromTopic(stream, t, 1)
	if !d.Stored {
		return nil
	}
	c := &d.Stream
	add := func(format string, values ...any) { all = append(all, fmt.Sprintf(format, values...)) }
	if t.CleanupCompact && c.MaxMsgsPer != 1 && (!d.Shared || c.MaxMsgsPer != d.PerSubjectOfTopic()) {
		add("cleanup.policy=compact keeps one message of each subject, but the stream has max_msgs_per_subject %d", c.MaxMsgsPer)
	}
	if !t.CleanupDelete {
		return all
	}
	if t.RetentionMillis >= 0 && t.RetentionMillis < c.MaxAge.Milliseconds() {
		add("retention.ms=%d deletes messages before the stream's max_age of %s", t.RetentionMillis, c.MaxAge)
	}
	if t.RetentionBytes >= 0 && t.RetentionBytes < c.MaxBytes {
		add("retention.bytes=%d deletes messages below the stream's max_bytes of %d", t.RetentionBytes, c.MaxBytes)
	}
	if c.Sealed && (t.RetentionMillis >= 0 || t.RetentionBytes >= 0) {
		add("retention.ms=%d and retention.bytes=%d delete messages, but a sealed stream keeps all", t.RetentionMillis, t.RetentionBytes)
	}
	return all
}
