package kafka

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// setProgress adds a group's progress, if there is one, without the topics that the client may not
// see.
func (r *Request) setProgress(to *kmsg.Tags, p *protocol.GroupProgress) {
	if p == nil {
		return
	}
	maps.DeleteFunc(p.Offsets, func(topic string, _ map[int32]protocol.OffsetProgress) bool {
		return !r.maySee(kmsg.ACLResourceTypeTopic, topic)
	})
	to.Set(protocol.ProgressTag, p.Encode())
}
