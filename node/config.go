package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/provider"
	"github.com/troupe-broker/troupe/internal/format/units"
)

// Config is a broker's static configuration, checked. Settings that change while the broker runs
// override it in setting.Layers.
type Config struct {
	// Values are all given settings, by their names in the setting table.
	Values setting.Values
	// ID is the node id; -1 if the cluster that the node joins assigns one.
	ID message.NodeID
	// NewClusterID is the id of a cluster that this node founds; empty for a random one.
	NewClusterID string
	// Rack is empty if there is none.
	Rack string
	// Data is the path of the data directory.
	Data      string
	Listeners []Listener
	// HTTP is the address of metrics and health; empty for none.
	HTTP string
	// Profile serves /debug/pprof there.
	Profile bool
	// Console returns the pages at the HTTP port; nil: there are none. The node calls it early in its
	// start, unless console.enabled is false.
	Console func(*ConsolePort) Console
	// Balancer balances the cluster until its context ends; nil: there is none. The node calls it when
	// auto.balance.enable is true and it leads the metadata quorum.
	Balancer func(context.Context, AdminPort)
	// Mirrors returns the part of the node that runs mirrors; nil: it refuses them. The node calls it
	// early in its start.
	Mirrors func(MirrorPort) Mirrors
	// otherPorts are how the ports for operators, NATS clients and schemas are protected.
	otherPorts struct{ http, nats, registry Listener }
	Cluster    Cluster
	// configuredUsers have their passwords in the configuration. hasSCRAM: a listener offers it.
	configuredUsers []string
	// plainUsers are the configuredUsers of PLAIN, whose passwords no deletion ends.
	plainUsers []string
	hasSCRAM   bool
	// storeURL is remote.storage.url in its normal form.
	storeURL string
	// env is the environment, whose KAFKA_OPTS can name a JAAS file.
	env []string
	// references resolves the settings in asWritten.
	references *references
	// asWritten has the settings that have references, before those are resolved.
	asWritten map[string]string
	// logLevel is the level in force of all loggers that the configuration has returned.
	logLevel *slog.LevelVar
	// Notes are for the operator: a sentence for each setting that has no effect.
	Notes []string
	// unused has the reason for each valid setting that applies to nothing.
	unused map[string]string
}

// Layers returns the configuration without dynamic settings.
func (c *Config) Layers() setting.Layers { return setting.Layers{Static: c.Values} }

// NewConfig checks settings and returns their configuration. An error names the setting and the
// remedy.
func NewConfig(given map[string]string) (*Config, error) { return newConfig(given, nil) }

// newConfig is NewConfig with the environment of the process.
func newConfig(given map[string]string, env []string) (*Config, error) {
	c := &Config{env: env, unused: map[string]string{}, references: newReferences(given),
		asWritten: map[string]string{}, logLevel: new(slog.LevelVar)}
	err := c.read(given)
	for i := range c.Notes {
		c.Notes[i] = c.references.hide(c.Notes[i])
	}
	for _, value := range given {
		for i := range c.Notes {
			c.Notes[i] = setting.HideSecrets(c.Notes[i], value)
		}
	}
	if err == nil {
		return c, nil
	}
	all := asValueErrors(err)
	for i := range all {
		if len(c.references.values) > 0 {
			all[i] = errors.New(c.references.hide(all[i].Error()))
		}
		for _, value := range given {
			all[i] = hideSecrets(all[i], value)
		}
	}
	return nil, all
}

// valueErrors has the refusals of a configuration, so that one attempt shows all wrong values.
type valueErrors []error

func (v valueErrors) Error() string   { return errors.Join(v...).Error() }
func (v valueErrors) Unwrap() []error { return v }

func asValueErrors(err error) valueErrors {
	if all, isList := err.(valueErrors); isList {
		return all
	}
	return valueErrors{err}
}

// hideSecrets returns an error without the secrets that a value has although its setting is none.
func hideSecrets(err error, value string) error {
	if text := setting.HideSecrets(err.Error(), value); text != err.Error() {
		return errors.New(text)
	}
	return err
}

// read fills the configuration.
func (c *Config) read(given map[string]string) error {
	if err := c.setValues(given); err != nil {
		return err
	}
	l := c.Layers()
	c.logLevel.Set(logLevelOf(l))
	c.Rack = l.Text("broker.rack")
	c.HTTP = l.Text("http.listener")
	c.Profile = l.Bool("http.profile")
	c.noteAccess(l)
	if err := c.readDataDirectory(l); err != nil {
		return err
	}
	if err := c.readStore(l); err != nil {
		return err
	}
	if err := c.readListeners(l); err != nil {
		return err
	}
	if err := c.readOtherPorts(l); err != nil {
		return err
	}
	if err := c.readCluster(l); err != nil {
		return err
	}
	if err := c.checkProtections(l); err != nil {
		return err
	}
	return c.readNodeID()
}

// noteAccess warns if the settings for access control lock everybody out, or protect nothing.
func (c *Config) noteAccess(l setting.Layers) {
	if strings.Contains(strings.ReplaceAll(l.Text("super.users"), " ", ""), ",User:") {
		c.note("super.users has a comma between users, so they match nobody: separate them with semicolons")
	}
	on, users := l.Text("authorizer.class.name") != "", len(setting.SuperUsers(l.Text("super.users")))
	if on && users == 0 && !l.Bool("allow.everyone.if.no.acl.found") {
		c.Notes = append(c.Notes, "super.users is empty: if the cluster has no access rules yet, nobody can do anything, and nobody can add one")
	}
	if !on && users > 0 {
		c.noteUnused("super.users", "without authorizer.class.name=acl everybody may do everything")
	}
	if _, given := c.Values.Get("allow.everyone.if.no.acl.found"); !on && given && !l.Bool("allow.everyone.if.no.acl.found") {
		c.noteUnused("allow.everyone.if.no.acl.found", "without authorizer.class.name=acl everybody may do everything")
	}
}

// setValues keeps the settings in the table if they are valid, notes those that only Kafka has, and
// refuses the rest.
func (c *Config) setValues(given map[string]string) error {
	known := map[string]string{}
	var foreign []string
	var all []assignment
	for _, name := range setting.NewValues(given).Names() {
		all = append(all, assignment{name: name, value: given[name]})
	}
	respellListeners(all)
	var refusals []error
	for _, a := range all {
		name := a.name
		if setting.HasReference(name, a.value) {
			c.asWritten[name] = a.value
		}
		value, err := c.references.resolve(name, a.value)
		if err != nil {
			refusals = append(refusals, err)
			continue
		}
		a.value = units.Convert(name, value)
		v, err := checkValue(name, a.value)
		switch {
		case given["registry.listener"] != "" && setting.ProtectsConfluentRegistry(name, a.value):
			refusals = append(refusals, fmt.Errorf("%s would have no effect: %s", name, setting.RegistryProtections))
			continue
		case err != nil:
			refusals = append(refusals, err)
			continue
		case v.unmet != "":
			c.Notes = append(c.Notes, fmt.Sprintf("%s=%s: %s", name, setting.Shown(name, a.value), v.unmet))
		case v.foreign && !provider.Declares(name):
			foreign = append(foreign, name)
		}
		if v.setting != nil && !v.absent {
			known[name] = v.setting.Normalize(a.value)
		}
	}
	if refusals != nil {
		return valueErrors(refusals)
	}
	if names, ok := known["controller.listener.names"]; ok {
		known["controller.listener.names"] = strings.ToUpper(names) // as parseListeners has them
	}
	c.Values = setting.NewValues(known)
	if len(foreign) > 0 {
		c.Notes = append(c.Notes, "these settings mean nothing to Troupe and are not heeded: "+strings.Join(foreign, ", "))
	}
	return c.Layers().CheckBroker(known)
}

// checkedValue is the result of checking one value on its own.
type checkedValue struct {
	// setting is nil if the table does not have it.
	setting *setting.Setting
	// absent is set if the value is empty, which is the same as leaving the setting out.
	absent bool
	// foreign is set if only Kafka has the setting.
	foreign bool
	// unmet is what the value asks for and the broker does not do.
	unmet string
}

// checkValue checks one value on its own.
func checkValue(name, value string) (v checkedValue, err error) {
	s, known := setting.Lookup(setting.OfBroker, name)
	if known {
		v.setting = s
		v.absent = s.Null && strings.TrimSpace(value) == ""
	}
	v.foreign = !known && (setting.KafkaOnly(name) || setting.ProtectsConfluentRegistry(name, value))
	why, refuse := setting.Unsupported(name, value)
	if refuse {
		return v, fmt.Errorf("%s=%s: %s", name, setting.Shown(name, value), why)
	}
	if !known && (!v.foreign || refusedName(name, value)) {
		return v, unknownSetting(name)
	}
	v.unmet = why
	if known && !v.absent {
		err = s.Check(value)
	}
	if err != nil && strings.Contains(value, " #") {
		err = fmt.Errorf("%w (a comment has a line of its own)", err)
	}
	return v, err
}

// refusedName reports whether a setting that is not in the table stops the start wherever it comes
// from, because its operator relies on it.
func refusedName(name, value string) bool {
	_, refuse := setting.Unsupported(name, value)
	_, protective := setting.Protective(name)
	return refuse || protective && strings.TrimSpace(value) != ""
}

func unknownSetting(name string) error {
	near, _ := setting.Protective(name)
	near = cmp.Or(near, setting.Nearest(setting.OfBroker, name))
	if near != "" {
		return fmt.Errorf("there is no setting %s: is %s meant?", name, near)
	}
	return fmt.Errorf("there is no setting %s: see docs/reference/configuration.md for those there are", name)
}

func (c *Config) readDataDirectory(l setting.Layers) error {
	dirs := l.Strings("log.dirs")
	if len(dirs) != 1 {
		return fmt.Errorf("log.dirs=%s: Troupe keeps its data in one directory: name one", l.Text("log.dirs"))
	}
	absolute, err := filepath.Abs(dirs[0])
	if err != nil {
		return fmt.Errorf("log.dirs=%s: %w", dirs[0], err)
	}
	c.Data = absolute
	c.Values = c.Values.With("log.dirs", absolute) // tools compare it with absolute paths
	return nil
}
