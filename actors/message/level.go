package message

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Level is a feature level: which metadata records, messages between nodes, settings and stored
// formats a release can read. Nothing of a level may be used before that level is in force in the
// cluster (see image.Image.Level).
type Level int16

// A release runs at two levels: the floor and its own. Each release raises the floor, and deletes
// the checks of the level that has become the floor.
const (
	// FloorLevel is the level of the previous release. No node serves below it, so its features
	// need no check. Older metadata is migrated first: see package controller/floor.
	FloorLevel Level = protocol.FloorLevel
	// Level8 replicates topics by default in every cluster, and stores no editions of queues.
	Level8 Level = 8

	// NewestLevel is the level of this program.
	NewestLevel = Level8
)

// LevelFeature is the feature (KIP-584) whose finalized level is the level in force.
const LevelFeature = "troupe.version"

// AwaitsFloor is the code with which a controller refuses its own node's registration while the
// cluster is below FloorLevel. Unlike other refusals, it does not end the node's start.
const AwaitsFloor = BrokerNotAvailable

// The last tags of FloorLevel. Tags are only ever appended, so every later one needs NewestLevel.
const (
	lastRecordOfFloor  = tagShortLived
	lastMessageOfFloor = wireRefillFetched
)

func levelOf(isNew bool) Level {
	if isNew {
		return NewestLevel
	}
	return FloorLevel
}

// MessageLevel returns the level that a node needs to read a message.
func MessageLevel(m WireMessage) Level { return levelOf(m.tag() > lastMessageOfFloor) }

// RecordLevel returns the level that a node needs to apply a record.
func RecordLevel(r MetadataRecord) Level {
	if c, ok := r.(*ConfigRecord); ok && c.Value != nil {
		return max(SettingLevel(c.Key), levelOf(c.Kind == ResourceBudget))
	}
	return levelOf(r.metadataRecord() > lastRecordOfFloor)
}

// SettingLevel returns the level that a node needs to obey a setting in the metadata.
func SettingLevel(name string) Level { return levelOf(setting.IsAboveFloor(name)) }

// Release is what a node reports about its program when it registers. It is zero in the
// registrations that releases before 0.3.0 have stored.
type Release struct {
	Version string
	Level   Level
	// Hold is the level beyond which the cluster must not rise by itself; 0 if there is none.
	Hold Level
}

// releaseListener is the name of the endpoint that carries a Release. No listener has it, because
// their names are in upper case.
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
