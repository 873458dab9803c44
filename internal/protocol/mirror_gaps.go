package protocol

// Kinds of a MirrorGap. Those for users and their rights are not listed.
const (
	GapTopic  = "topic"
	GapGroup  = "group"
	GapMirror = "mirror"
	// GapUnknown is something that could not be checked. It fails no command.
	GapUnknown = "unknown"
)

// KnownGaps leaves out those of the kind GapUnknown.
func KnownGaps(all []MirrorGap) (known []MirrorGap) {
	for _, g := range all {
		if g.Kind != GapUnknown {
			known = append(known, g)
		}
	}
	return known
}
