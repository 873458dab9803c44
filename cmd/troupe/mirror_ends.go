package main

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// printEnds prints where copies end, with a line for each partition.
func (m *mirrorCommand) printEnds(ends []protocol.MirrorEnd) {
	lines := make([]string, len(ends))
	for i, at := range ends {
		lines[i] = fmt.Sprintf("%s/%d: %d", at.Topic, at.Partition, at.Offset)
	}
	m.printList("The end of each partition, which is its first offset that is not from the source:", lines)
}

// printedEnd has the topic ID as text. Brokers send it as 16 numbers, which older clients expect.
type printedEnd struct {
	protocol.MirrorEnd
	SourceID string `json:"source_id,omitempty"`
}

func printedEnds(ends []protocol.MirrorEnd) []printedEnd {
	all := make([]printedEnd, len(ends))
	for i, end := range ends {
		all[i].MirrorEnd = end
		if id := message.TopicID(end.SourceID); !id.IsZero() {
			all[i].SourceID = id.String()
		}
	}
	return all
}
