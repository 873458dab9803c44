package kafka

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// asksForTag reports whether a request has a tagged field.
func asksForTag(tags *kmsg.Tags, wanted uint32) (found bool) {
	tags.Each(func(tag uint32, _ []byte) { found = found || tag == wanted })
	return found
}

// setProgress adds a group's progress, if there is one, without the topics that the client may not
// see.
func (r *Request) setProgress(to *kmsg.Tags, p *message.GroupProgress) {
	if p == nil {
		return
	}
	maps.DeleteFunc(p.Offsets, func(topic string, _ map[int32]message.OffsetProgress) bool {
		return !r.maySee(kmsg.ACLResourceTypeTopic, topic)
	})
	to.Set(message.ProgressTag, p.Encode())
}
