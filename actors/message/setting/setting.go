// Package setting is the one table of everything that can be configured. A row has the setting's
// name, type, default, range, whether it can change while the broker runs, its documentation, and
// values for the simulator. Flags, environment variables, configuration files, DescribeConfigs and
// the reference page are made from the table.
//
// The package reads no files and no environment; package node does. It parses, checks and resolves
// values, and suggests the nearest name for an unknown one.
package setting

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Scope is what a setting belongs to. One name may exist in several scopes.
type Scope uint8

// The scopes.
const (
	OfTopic   Scope = iota // one topic; defaults to the broker's synonym
	OfBroker               // one broker, or all of them
	OfGroup                // one consumer, share or streams group; defaults to the broker's synonym
	OfMetrics              // one client-metrics subscription (KIP-714)
)

var scopeNames = [...]string{"topic", "broker", "group", "client metrics"}

// String is the scope's name in messages: "topic".
func (s Scope) String() string { return scopeNames[s] }

// Type is the type of a value, numbered as in Kafka's DescribeConfigs (config_type).
type Type int8

// The types.
const (
	Boolean  Type = 1
	String   Type = 2
	Int      Type = 3 // 32 bits
	Short    Type = 4 // 16 bits
	Long     Type = 5 // 64 bits
	Double   Type = 6
	List     Type = 7 // separated by commas
	Class    Type = 8 // name of a Java class; Troupe recognises a few
	Password Type = 9
)

var typeNames = [...]string{"", "BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}

// String is Kafka's name of the type: "LONG".
func (t Type) String() string { return typeNames[t] }

// Dynamic is how a broker's setting may change while it runs. Settings of other scopes always
// may.
type Dynamic uint8

// The kinds of Dynamic.
const (
	ReadOnly    Dynamic = iota // only at the next start
	PerBroker                  // for one broker, or for all as their default
	ClusterWide                // for all brokers, or one
)

var dynamicNames = [...]string{"read-only", "per-broker", "cluster-wide"}

// String is Kafka's name for it: "read-only", "per-broker" or "cluster-wide".
func (d Dynamic) String() string { return dynamicNames[d] }

// Setting is one row of the table. It never changes.
type Setting struct {
	Name     string
	Scope    Scope
	Type     Type
	Default  string
	Null     bool // the default is null rather than Default
	Min, Max int64
	// MinSet and MaxSet are set if Min and Max limit the number. They apply to a Double, too.
	MinSet, MaxSet bool
	// Valid lists the only valid values, or elements of a list; nil: any.
	Valid []string
	// Aliases are other spellings of valid values, such as the names of Kafka's Java classes for
	// them.
	Aliases map[string]string
	// Validator returns what is wrong with a number or with a list's elements, empty if nothing.
	// Nil accepts everything within the limits.
	Validator func(name string, elements []string) string
	// Synonyms are the broker's settings that apply where this one is not set, strongest first. Its
	// own name is not among them.
	Synonyms []Synonym
	Dynamic  Dynamic
	// TroupeOnly: Kafka does not have it.
	TroupeOnly bool
	// NoEffect: it is accepted, stored and shown, but has no effect.
	NoEffect bool
	Doc      string
	// SimValues are values besides the default that the simulator may use.
	SimValues []string
}

// Synonym is another name of a setting. Factor converts its value, as from hours to milliseconds; 0
// means 1.
type Synonym struct {
	Name   string
	Factor int64
}

// Sensitive reports whether the value is a secret, which is never shown.
func (s *Setting) Sensitive() bool { return s.Type == Password }

// Lookup finds a setting by its exact name.
func Lookup(scope Scope, name string) (*Setting, bool) {
	s, ok := byName[key{scope, name}]
	if !ok && scope == OfBroker {
		return listenerSetting(name)
	}
	return s, ok
}

// All lists a scope's settings by ascending name. The slice is shared and must not be changed.
func All(scope Scope) []*Setting { return byScope[scope] }

// Find is Lookup with Kafka's error for an unknown name: "Unknown topic config name: foo".
func Find(scope Scope, name string) (*Setting, error) {
	if s, ok := Lookup(scope, name); ok {
		return s, nil
	}
	if scope == OfGroup && name == Edition {
		return nil, RefuseEdition()
	}
	return nil, kafkaErrorf("Unknown %s config name: %s", scope, name)
}

// Hint returns advice for a refusal that ends in the error of Find for a topic, or "". The broker
// cannot add it, since Kafka's tools and tests compare that text.
func Hint(refusal string) string {
	_, rest, isUnknown := strings.Cut(refusal, "Unknown topic config name: ")
	name, _, _ := strings.Cut(rest, " ")
	near := Nearest(OfTopic, name)
	if !isUnknown || near == "" || near == name {
		return ""
	}
	return "Is " + near + " meant?"
}

// Nearest returns the known name that an unknown one most likely stands for, empty if none is near.
// For a topic's setting in a broker's file, that is the broker's default of it.
func Nearest(scope Scope, name string) string {
	if s, ok := Lookup(OfTopic, name); ok && scope == OfBroker && len(s.Synonyms) > 0 {
		return s.Synonyms[0].Name
	}
	name = strings.NewReplacer("_", ".", "-", ".", " ", ".").Replace(strings.ToLower(name))
	best, least := "", min(1+len(name)/3, editsMax+1)
	for _, s := range All(scope) {
		if d := text.EditDistance(name, s.Name); d < least {
			best, least = s.Name, d
		}
	}
	return best
}

// editsMax is how many letters of a name may be wrong.
const editsMax = 4

type key struct {
	scope Scope
	name  string
}

var (
	byName  = map[key]*Setting{}
	byScope [len(scopeNames)][]*Setting
)

// init registers the rows of the tables, which are static data, by scope and name.
func init() {
	register(OfTopic, topicSettings, topicOwn, topicSchemas, topicRegistry, topicQueues, topicMirrors)
	register(OfBroker, brokerNode, brokerNetwork, brokerMesh, brokerLog, brokerReplication, brokerMetadata, brokerGroups, brokerTransactions,
		brokerSecurity, brokerAccess, brokerRest, brokerOwn, brokerRemote, brokerQueues, brokerClientMetrics)
	register(OfGroup, groupSettings, groupQueues, queueRules)
	register(OfMetrics, metricsSettings)
	register(OfBroker, brokerBalance)
	register(OfBroker, brokerRacks)
	register(OfBroker, brokerBackup, brokerDeleted, brokerSafeguards)
	register(OfBroker, brokerTopicLimits)
	register(OfTopic, topicGrowth)
}

func register(scope Scope, tables ...[]Setting) {
	for _, rows := range tables {
		for i := range rows {
			s := &rows[i]
			s.Scope = scope
			byName[key{scope, s.Name}] = s
			byScope[scope] = append(byScope[scope], s)
		}
	}
	slices.SortFunc(byScope[scope], func(a, b *Setting) int { return strings.Compare(a.Name, b.Name) })
}
