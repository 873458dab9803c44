package main

import (
	"fmt"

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
