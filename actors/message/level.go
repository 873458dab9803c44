package message

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Level is a feature level: which metadata records, messages between nodes, settings and stored
// formats a release can read. Nothing of a level may be used before that level is in force in the
// cluster (see image.Image.Level).
type Level int16

// The levels. A release that adds anything which older nodes cannot read adds one, and a row to
// closedLevels for the level before it.
const (
	// Level1 is the first release.
	Level1 Level = iota + 1
	// Level2 has users, access rules, quotas, delegation tokens and JetStream streams.
	Level2
	// Level3 is the first whose nodes report their level.
	Level3
	// Level4 has the settings for racks, their repair, leaders that send ahead, resting followers,
	// share groups, streams groups and mirrors.
	Level4
	// Level5 has the probation of sick nodes, and the protection of topics from deletion.
	Level5
	// Level6 has the editions of share groups, the probation of slow followers, addressed redrives,
	// the reports of failovers, placeholders for lost objects, counts of abort markers, and deleted
	// topics that can return.
	Level6
	// Level7 has the refill of damaged segments, a topic ID for each name, transactions that pass a
	// deleted topic, short-lived deleted topics, static members and warm-up tasks of streams
	// groups, and the groups of a setting's authors.
	Level7

	// NewestLevel is the level of this program.
	NewestLevel = Level7
)

// LevelFeature is the feature (KIP-584) whose finalized level is the level in force.
const LevelFeature = "troupe.version"

// closedLevel has the last tags of an earlier release.
type closedLevel struct {
	record  recordTag
	message wireTag
	kind    Kind
}

// closedLevels are all levels below NewestLevel, from Level1 on. Tags are only ever appended, so
// every later one belongs to NewestLevel. The levels of settings are in package setting.
var closedLevels = [NewestLevel - 1]closedLevel{
	{record: tagNodeIDs, message: wireReplicaFetchedGaps, kind: KindCoordinator},
	{record: tagDelegationToken, message: wireAlterDelegationToken, kind: KindNATS},
	{record: tagRestore, message: wireStreamIndexRead, kind: KindCollector},
	{record: tagMirroredPartition, message: wireCommitMirrorCut, kind: KindShare},
	{record: tagRejoinedPartition, message: wireNoteAccounts, kind: KindShare},
	{record: tagDeletionClock, message: wireTopicUndeleted, kind: KindShare},
}

// firstLevel returns the first level that has something.
func firstLevel(has func(closedLevel) bool) Level {
	if at := slices.IndexFunc(closedLevels[:], has); at >= 0 {
		return Level1 + Level(at)
	}
	return NewestLevel
}

// Level returns the level that a node needs to read addresses of this kind.
func (k Kind) Level() Level { return firstLevel(func(l closedLevel) bool { return k <= l.kind }) }

// MessageLevel returns the level that a node needs to read a message.
func MessageLevel(m WireMessage) Level {
	return firstLevel(func(l closedLevel) bool { return m.tag() <= l.message })
}

// RecordLevel returns the level that a node needs to apply a record.
func RecordLevel(r MetadataRecord) Level {
	if c, ok := r.(*ConfigRecord); ok && c.Value != nil {
		if c.Kind == ResourceUser {
			return Level6
		}
		if c.Kind == ResourceQueue || c.Kind == ResourceAccount {
			return Level5
		}
		if setting.AsksForTiering(map[string]string{c.Key: *c.Value}) {
			return Level3
		}
		return Level(setting.ValueLevel(c.Key, *c.Value))
	}
	if p, ok := r.(*ProbationRecord); ok && p.Reason == FollowerSlow {
		return Level6
	}
	if t, ok := r.(*TopicRecord); ok && t.Name == StreamStateTopic {
		return Level2
	}
	return firstLevel(func(l closedLevel) bool { return r.metadataRecord() <= l.record })
}

// SettingLevel returns the level that a node needs to obey a setting in the metadata.
func SettingLevel(name string) Level { return Level(setting.Level(name)) }

// Release is what a node reports about its program when it registers. It is zero for nodes below
// Level3, which report nothing.
type Release struct {
	Version string
	Level   Level
	// Hold is the level beyond which the cluster must not rise by itself; 0 if there is none.
	Hold Level
}

// releaseListener is the name of the endpoint that carries a Release. No listener has it, because
// their names are in upper case.
//
// A controller below Level3 refuses additional fields, but stores any endpoint. So a node's release
// is recorded whichever node leads, and is gone when the node registers with an older program.
const releaseListener = "troupe.release"

// Endpoint returns the release as an additional endpoint of a registration.
func (r Release) Endpoint() Endpoint {
	return Endpoint{Listener: releaseListener, Host: r.Version, Port: int32(r.Level), Protocol: strconv.Itoa(int(r.Hold))}
}

// IsRelease reports whether the endpoint carries a Release and is no listener.
func (e Endpoint) IsRelease() bool { return e.Listener == releaseListener }

// ReleaseOf returns the release among the endpoints of a registration.
func ReleaseOf(endpoints []Endpoint) Release {
	at := slices.IndexFunc(endpoints, Endpoint.IsRelease)
	if at < 0 {
		return Release{}
	}
	e := endpoints[at]
	hold, _ := strconv.ParseInt(e.Protocol, 10, 16) // 0 if it is no number
	return Release{Version: e.Host, Level: Level(e.Port), Hold: Level(hold)}
}
