package plan

import (
	"cmp"
	"strings"

	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
)

// Kind is a kind of resource.
type Kind string

// The kinds. Registry stands for its settings, and is in no scope.
const (
	Topic     Kind = "topic"
	Queue     Kind = "queue"
	Group     Kind = "group"
	User      Kind = "user"
	ACL       Kind = "acl"
	Quota     Kind = "quota"
	Budget    Kind = "budget"
	Schema    Kind = "schema"
	Connector Kind = "connector"
	Registry  Kind = "registry"
)

// Action is what a change does to its resource.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Phase is a kind of request. The phases run in order, so that a run can end after any change.
type Phase int

// Schemas precede the topics that validate against them. Quotas and ACLs precede the users that
// they limit, and connectors start when all that they use exists. Deletions follow all additions.
// The caller gains its ACLs first, since the first ACL of a resource can close it to all others.
const (
	ChangeSchemas Phase = iota
	// ChangeBudgets also deletes them, since a topic may need the room.
	ChangeBudgets
	CreateTopics
	// AddReplicas precedes a higher min.insync.replicas, and RemoveReplicas follows a lower value.
	AddReplicas
	AlterTopics
	RemoveReplicas
	AddPartitions
	AlterGroups
	CreateQueues
	SetQuotas
	AddOwnACLs
	AddDenyACLs
	AddAllowACLs
	SetPasswords
	PutConnectors
	DeleteConnectors
	DeleteQueues
	DeleteTopics
	ClearGroups
	DeleteSubjects
	CloseRegistry
	DeleteUsers
	DeleteQuotas
	DeleteAllowACLs
	DeleteDenyACLs
	// SetOwnPassword is the last, because it revokes the caller's login.
	SetOwnPassword
)

// Change is one step of a plan. Its JSON has no secrets.
type Change struct {
	Action  Action   `json:"action"`
	Kind    Kind     `json:"kind"`
	Name    string   `json:"name"`
	Details []Detail `json:"details,omitempty"`
	// Loss describes the records that the change deletes, or the resource that it opens.
	Loss string `json:"loss,omitempty"`
	Done bool   `json:"done"`

	Phase Phase          `json:"-"`
	Place manifest.Place `json:"-"`
	// Risk becomes the Loss unless the topic of this name is empty. It does not cover retention.
	Risk string `json:"-"`
	// Settings are those in the file, for the places of errors.
	Settings manifest.Settings `json:"-"`
	// Step is what the phase needs besides the name: one of the types below, a security.Rule, or a
	// budget.Change.
	Step any `json:"-"`
}

// Detail is a value that changes. nil stands for none.
type Detail struct {
	Name string  `json:"name"`
	From *string `json:"from"`
	To   *string `json:"to"`
}

func (d Detail) String() string {
	shown := func(value *string) string {
		switch {
		case value == nil:
			return "(default)"
		case strings.HasSuffix(d.Name, ".ms") && number(*value) > 0:
			return *value + " (" + text.MillisInWords(number(*value)) + ")"
		}
		return cmp.Or(*value, `""`)
	}
	if d.From == nil {
		return d.Name + ": " + shown(d.To)
	}
	return d.Name + ": " + shown(d.From) + " -> " + shown(d.To)
}

// The steps.
type (
	// NewTopic is a topic to create, or its new size. Zero is the broker's default.
	NewTopic struct {
		Partitions int32
		Replicas   int16
		Settings   map[string]string
		// ReplicasPlace is for the refusal of too many.
		ReplicasPlace manifest.Place
	}
	// NewQueue is a queue to complete.
	NewQueue struct {
		Topic    NewTopic
		Settings map[string]string
		// First changes the settings of a group that exists.
		First Overrides
	}
	// Overrides are new settings of a topic or a group. nil removes one.
	Overrides map[string]*string
	// NewPassword sets a user's password for some mechanisms.
	NewPassword struct {
		Password
		Has, Mechanisms []string
	}
	// OldMechanisms are those for which a user loses its password.
	OldMechanisms []string
	// NewLimits changes a quota.
	NewLimits struct {
		security.Quota
		Remove []string
	}
	// NewVersion registers a schema, which is expected to get its Number.
	NewVersion struct{ *transfer.Version }
	// NewConfig has settings of a subject or of the registry.
	NewConfig struct {
		Fields   map[string]any
		Replaces bool
	}
	// NewMode is that of a subject or of the registry.
	NewMode string
	// NewConnector has zero fields for what stays.
	NewConnector struct {
		Settings map[string]string
		State    string
	}
)

func (c *Change) String() string { return strings.TrimSpace(string(c.Kind) + " " + c.Name) }

// PlaceOf returns the line of the first setting that a refusal names, or that of the resource.
func (c *Change) PlaceOf(refusal string) manifest.Place {
	for _, word := range strings.FieldsFunc(refusal, func(r rune) bool { return strings.ContainsRune(" =:,`'\"", r) }) {
		if s, found := c.Settings[strings.TrimSuffix(word, ".")]; found && s.Place.File != "" {
			return s.Place
		}
	}
	return c.Place
}

// detailsOf lists values that are new.
func detailsOf(values map[string]string) (all []Detail) {
	for _, name := range keys(values) {
		all = append(all, Detail{Name: name, To: new(values[name])})
	}
	return all
}
