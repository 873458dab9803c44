package mirror

import (
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// replacesValues reports whether a topic is a stream in which a message deletes earlier ones of its
// subject, as in a bucket.
func replacesValues(t *setting.Topic) bool {
	d := config.FromTopic("", t, 1)
	return !d.Shared && (d.Stream.MaxMsgsPer > 0 || d.Stream.AllowRollup)
}
