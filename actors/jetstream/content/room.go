package content

import "github.com/nats-io/nats-server/v2/server"

// Room is what a stream that discards new messages can still take. The zero value has no limits.
type Room struct {
	// maxMessages and maxBytes apply if they are positive.
	maxMessages, maxBytes int64
	messages, bytes       int64
	// mayReplace is set if a message can take the place of an earlier message of its subject.
	mayReplace bool
}

// refusesWhenFull reports whether the limits of the whole stream keep new messages out. A mirror
// must take every message of its origin.
func (c *Content) refusesWhenFull() bool {
	return c.Config.Discard == server.DiscardNew && c.Config.Mirror == nil
}

// Room returns the room after the records that were applied.
func (c *Content) Room() Room {
	if !c.refusesWhenFull() {
		return Room{}
	}
	messages, bytes := c.Totals()
	return Room{maxMessages: c.Config.MaxMsgs, maxBytes: c.Config.MaxBytes,
		messages: int64(messages), bytes: int64(bytes), mayReplace: c.Config.MaxMsgsPer > 0}
}

// Fits reports whether more messages and bytes stay within the limits. If they may replace others,
// they fit until the stream is above a limit.
func (r Room) Fits(messages, bytes int64) bool {
	if !r.mayReplace {
		r.messages += messages
		r.bytes += bytes
	}
	return (r.maxMessages <= 0 || r.messages <= r.maxMessages) && (r.maxBytes <= 0 || r.bytes <= r.maxBytes)
}
