package message

// SupportedFeature is a feature that this program supports (KIP-584): the range of its levels, and
// the level that a new cluster starts with.
type SupportedFeature struct {
	Name              string
	Min, Max, Default int16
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

// ReplicatedFeature marks a cluster below Level8 whose topics are replicated by default. It is no
// supported feature, so clients neither see nor change it. Nodes of the previous release take all
// their safe defaults from the level ReplicatedFeatureLevel.
const (
	ReplicatedFeature      = "troupe.defaults"
	ReplicatedFeatureLevel = 3
)

// SupportedFeatures lists the supported features of Kafka 4.3 by ascending name (S141). Level 7 of
// metadata.version is 3.3-IV3 and level 30 is 4.3-IV0. LevelFeature is Troupe's own.
func SupportedFeatures() []SupportedFeature {
	return []SupportedFeature{
		{Name: "eligible.leader.replicas.version", Min: 0, Max: 1, Default: 1},
		{Name: "group.version", Min: 0, Max: 1, Default: 1},
		{Name: KRaftVersionFeature, Min: 0, Max: 1, Default: 0},
		{Name: MetadataVersionFeature, Min: 7, Max: 30, Default: 30},
		{Name: ShareVersionFeature, Min: 0, Max: 1, Default: 1},
		{Name: StreamsVersionFeature, Min: 0, Max: 1, Default: 1},
		{Name: TransactionVersionFeature, Min: 0, Max: 2, Default: 2},
		{Name: LevelFeature, Min: int16(FloorLevel), Max: int16(NewestLevel), Default: int16(FloorLevel)},
	}
}
