package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// visibleGaps replaces the gaps that the client may not see by one without names, so the standby
// does not look ready. The cause of a gap can name another topic, so a client that may not describe
// all of the mirror gets only those of users and rights.
func (v viewer) visibleGaps(all []protocol.MirrorGap, seesAll bool) []protocol.MirrorGap {
	visible := slices.DeleteFunc(slices.Clone(all), func(g protocol.MirrorGap) bool {
		switch g.Kind {
		case protocol.GapTopic:
			return !seesAll || !v.maySee(kmsg.ACLResourceTypeTopic, g.Name)
		case protocol.GapGroup:
			return !seesAll || !v.maySee(kmsg.ACLResourceTypeGroup, g.Name)
		case protocol.GapMirror, protocol.GapUnknown:
			return !seesAll
		}
		return false
	})
	if len(visible) == len(all) {
		return all
	}
	rest := protocol.MirrorGap{Kind: protocol.GapUnknown,
		Problem: "The details need the right to describe all of the mirror's topics and groups."}
	if len(protocol.KnownGaps(visible)) < len(protocol.KnownGaps(all)) {
		rest.Kind = protocol.GapMirror
	}
	return append(visible, rest)
}
