package message

// SupportedFeature is a feature that this program supports (KIP-584): the range of its levels, and
// the level that a new cluster starts with.
type SupportedFeature struct {
	Name              string
	Min, Max, Default int16
	// Needs is the Level with which the feature gets its default, in new and in upgraded clusters; 0
	// if a new cluster has it from the start.
	Needs Level
}

// MetadataVersionFeature and KRaftVersionFeature are features with rules of their own.
const (
	MetadataVersionFeature = "metadata.version"
	KRaftVersionFeature    = "kraft.version"
)

// The features that enable share groups (KIP-932) and streams groups (KIP-1071).
const (
	ShareVersionFeature   = "share.version"
	StreamsVersionFeature = "streams.version"
)

// DefaultsFeature has the defaults with which a cluster was founded. It is no supported feature:
// clients neither see nor change it, and older releases store it without effect.
const DefaultsFeature = "troupe.defaults"

// The levels of DefaultsFeature. Each includes those before it.
const (
	// Defaults04 has replicated topics.
	Defaults04 = iota + 1
	// Defaults06 has the defaults that setting.Layers.Founded selects.
	Defaults06
	// Defaults07 has the defaults that setting.Layers.Founded07 selects.
	Defaults07
)

// SupportedFeatures lists the supported features of Kafka 4.3 by ascending name (S141). Level 7 of
// metadata.version is 3.3-IV3 and level 30 is 4.3-IV0. LevelFeature is Troupe's own, and is set
// when the founders have registered.
func SupportedFeatures() []SupportedFeature {
	return []SupportedFeature{
		{Name: "eligible.leader.replicas.version", Min: 0, Max: 1, Default: 1},
		{Name: "group.version", Min: 0, Max: 1, Default: 1},
		{Name: KRaftVersionFeature, Min: 0, Max: 1, Default: 0},
		{Name: MetadataVersionFeature, Min: 7, Max: 30, Default: 30},
		{Name: ShareVersionFeature, Min: 0, Max: 1, Default: 1, Needs: Level4},
		{Name: StreamsVersionFeature, Min: 0, Max: 1, Default: 1, Needs: Level4},
		{Name: TransactionVersionFeature, Min: 0, Max: 2, Default: 2},
		{Name: LevelFeature, Min: int16(Level1), Max: int16(NewestLevel)},
	}
}
