package manifest

import (
	"encoding/json"

	"github.com/troupe-broker/troupe/apps/security"
)

// Manifest has the resources of all files. No name occurs twice in a list. A zero field of a
// resource means that its file leaves the field out.
type Manifest struct {
	Topics     []Topic
	Queues     []Queue
	Groups     []Group
	Users      []User
	ACLs       []ACL
	Quotas     []Quota
	Budgets    []Budget
	Registry   *Registry
	Schemas    []Subject
	Connectors []Connector
	// Empty names the sections that a file writes as [] or {}.
	Empty []string
	// Unmanaged resources must be neither changed nor pruned.
	Unmanaged []Unmanaged
	// Notes name the parts of the files that were skipped.
	Notes []Problem
	// Unread names the empty or skipped input that may stand for resources. While there is any,
	// a resource that the manifest lacks need not have been removed.
	Unread []Problem
}

// Settings are those of a topic, a group or a connector, by name.
type Settings map[string]Setting

// Setting is a value with its place.
type Setting struct {
	Place Place
	Value string
	// Secret takes the place of Value. Only connectors have such settings.
	Secret *Secret
}

// SettingsOf returns settings without places, or nil if there are no values.
func SettingsOf(values map[string]string) Settings {
	if len(values) == 0 {
		return nil
	}
	s := make(Settings, len(values))
	for name, value := range values {
		s[name] = Setting{Value: value}
	}
	return s
}

// Values returns the settings that are not secrets.
func (s Settings) Values() map[string]string {
	values := make(map[string]string, len(s))
	for name, setting := range s {
		if setting.Secret == nil {
			values[name] = setting.Value
		}
	}
	return values
}

// Topic is a topic with its own settings.
type Topic struct {
	Place      Place
	Name       string
	Partitions int32
	Replicas   int16
	Config     Settings

	PartitionsPlace, ReplicasPlace Place
}

// Queue is a topic, a share group of the same name and a dead-letter topic.
type Queue struct {
	// Topic has the jobs. Its name is not in Manifest.Topics or Manifest.Groups.
	Topic
	GroupConfig Settings
	Paused      *bool
}

// Group has the settings of a group, such as a share group that is not named after its topic.
type Group struct {
	Place  Place
	Name   string
	Config Settings
}

// The mechanisms of a [User].
const (
	SCRAM256 = "SCRAM-SHA-256"
	SCRAM512 = "SCRAM-SHA-512"
)

// User is a principal, usually with a password.
type User struct {
	Place Place
	// Name has no "User:" in front.
	Name string
	// Password is nil if the files name no source for it.
	Password *Secret
	// Mechanisms are sorted. None stands for both.
	Mechanisms []string
	// External is set for a user without a password in the cluster, as with mTLS or OAuth.
	External bool
	// Strimzi is set for a KafkaUser, whose operator generates a password that has no source.
	Strimzi bool
}

// ACL is a rule for one operation.
type ACL struct {
	Place Place
	Rule  security.Rule
}

// Quota has the limits of an entity, by Kafka's keys.
type Quota struct {
	Place Place
	security.Quota
}

// SchemaConfig has the settings of a subject or a registry, in the upper case of the REST API.
type SchemaConfig struct {
	Compatibility, Policy, Mode string
	Normalize                   *bool
}

// Registry has the settings of the whole schema registry.
type Registry struct {
	Place Place
	SchemaConfig
}

// Subject has schemas, the oldest first. It may have settings alone.
type Subject struct {
	Place Place
	Name  string
	SchemaConfig
	Versions []Schema
}

// Schema is a version of a subject.
type Schema struct {
	Place Place
	// Version is the number by which references name it. The numbers of a subject rise.
	Version int
	// Type is AVRO, JSON or PROTOBUF.
	Type       string
	Text       string
	References []Reference
	// Metadata and RuleSet are the JSON objects of the REST API.
	Metadata, RuleSet json.RawMessage
}

// Reference names a schema that another one uses. The version 0 is the latest.
type Reference struct {
	Name, Subject string
	Version       int
}

// Connector is a connector with all its settings but "name".
type Connector struct {
	Place Place
	Name  string
	// State is RUNNING, PAUSED or STOPPED.
	State  string
	Config Settings
}

// Unmanaged is a resource that an annotation of Strimzi takes out of reconciliation.
type Unmanaged struct {
	Place Place
	// Kind is "topic", "user" or "connector". A user includes its ACLs and its quota.
	Kind, Name string
}
