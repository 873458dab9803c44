package catalog

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Config has the settings of a subject or a context. Fields that are not set are inherited.
type Config struct {
	// Alias is the subject that this one stands for. It is not inherited.
	Alias     string `json:"alias,omitempty"`
	Normalize *bool  `json:"normalize,omitempty"`
	// ValidateFields refuses fields that the metadata reserves.
	ValidateFields *bool `json:"validateFields,omitempty"`
	// ValidateNew, if false, lets new Avro schemas have wrong defaults and invalid names. If it is
	// unset, they may keep those of the latest version.
	ValidateNew *bool        `json:"validateNewSchemas,omitempty"`
	Level       format.Level `json:"compatibilityLevel,omitempty"`
	// Policy is STRICT or LENIENT.
	Policy string `json:"compatibilityPolicy,omitempty"`
	// Group names a property of the metadata. Only versions with the same value are compared.
	Group string `json:"compatibilityGroup,omitempty"`
	// The defaults lie under what a new version has, and the overrides over it.
	DefaultMetadata  *Metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata *Metadata `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   RuleSet   `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  RuleSet   `json:"overrideRuleSet,omitempty"`
}

// Mode decides which changes a subject or a context takes.
type Mode string

// The modes.
const (
	ReadWrite Mode = "READWRITE"
	ReadOnly  Mode = "READONLY"
	// ReadOnlyOverride in a context also holds for subjects with a mode of their own.
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	// Import takes versions with given ids, without a check of compatibility.
	Import Mode = "IMPORT"
)

// scopes returns where the settings of a subject or context are looked for, in order. A context is
// a registry of its own, which inherits nothing from the default context.
func scopes(subject string) []string { return []string{subject, Context(subject), GlobalContext} }

// OwnConfig returns what is set for exactly this subject or context; nil if nothing is.
func (c *Catalog) OwnConfig(subject string) *Config {
	config, _ := c.configs.Get(subject)
	return config
}

// Config returns the settings in force for a subject or context. Its Level is set.
func (c *Catalog) Config(subject string) (config Config) {
	for _, scope := range scopes(subject) {
		if own := c.OwnConfig(scope); own != nil {
			config.inherit(own)
		}
	}
	if own := c.OwnConfig(subject); own != nil {
		config.Alias = own.Alias
	}
	config.Level = cmp.Or(config.Level, "BACKWARD")
	return config
}

// HasLevel reports whether a subject's level was set, for itself or for a scope around it.
func (c *Catalog) HasLevel(subject string) bool {
	return slices.ContainsFunc(scopes(subject), func(scope string) bool {
		own := c.OwnConfig(scope)
		return own != nil && own.Level != ""
	})
}

func (c *Config) inherit(from *Config) {
	c.Normalize = cmp.Or(c.Normalize, from.Normalize)
	c.ValidateFields = cmp.Or(c.ValidateFields, from.ValidateFields)
	c.ValidateNew = cmp.Or(c.ValidateNew, from.ValidateNew)
	c.Level = cmp.Or(c.Level, from.Level)
	c.Policy = cmp.Or(c.Policy, from.Policy)
	c.Group = cmp.Or(c.Group, from.Group)
	c.DefaultMetadata = cmp.Or(c.DefaultMetadata, from.DefaultMetadata)
	c.OverrideMetadata = cmp.Or(c.OverrideMetadata, from.OverrideMetadata)
	if c.DefaultRuleSet == nil {
		c.DefaultRuleSet = from.DefaultRuleSet
	}
	if c.OverrideRuleSet == nil {
		c.OverrideRuleSet = from.OverrideRuleSet
	}
}

// Resolve returns the subject that an alias stands for, and any other subject as it is.
func (c *Catalog) Resolve(subject string) string {
	if own := c.OwnConfig(subject); own != nil && own.Alias != "" && Unqualified(subject) != "" {
		return Qualify(Context(subject), own.Alias)
	}
	return subject
}

// OwnMode returns the mode that is set for exactly this subject or context; empty if none is.
func (c *Catalog) OwnMode(subject string) Mode {
	mode, _ := c.modes.Get(subject)
	return mode
}

// Mode returns the mode in force for a subject or context.
func (c *Catalog) Mode(subject string) (mode Mode) {
	for _, scope := range scopes(subject) {
		own := c.OwnMode(scope)
		if own == ReadOnlyOverride {
			return own
		}
		mode = cmp.Or(mode, own)
	}
	return cmp.Or(mode, ReadWrite)
}
