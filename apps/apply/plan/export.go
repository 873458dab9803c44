package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/declare"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
)

type exporter struct {
	manifest.Manifest
	state *State
	scope Scope
	// omitted has what is left out, by the reason.
	omitted map[string][]string
}

// Export returns a manifest without secrets, whose plan for the same state is empty. Its notes name
// what it leaves out.
func Export(state *State, scope Scope) *manifest.Manifest {
	e := &exporter{state: state, scope: scope, omitted: map[string][]string{}}
	e.addTopics(e.addGroups())
	e.addSecurity()
	e.addBudgets()
	e.addConnectors()
	if state.Schemas != nil {
		e.addSchemas(state.Schemas)
	}
	for _, why := range keys(e.omitted) {
		e.Notes = append(e.Notes,
			manifest.Problem{Message: fmt.Sprintf("left out %s: %s", text.List(e.omitted[why]), why)})
	}
	return &e.Manifest
}

func (e *exporter) omit(name, why string) { e.omitted[why] = append(e.omitted[why], name) }

// whyOmitted returns why a topic does not belong in files; empty if it does.
func (e *exporter) whyOmitted(name string) string {
	switch t := e.state.Topics[name]; {
	case t.Err != nil:
		return t.Err.Error()
	case t.Mirror != "":
		return "a mirror manages its copies"
	case t.isNATSOwned():
		return "NATS clients manage their streams"
	case e.state.isOfWorkers(name):
		return "Connect's workers manage their topics"
	}
	return ""
}

// topic names an implied setting only if it has another value.
func (e *exporter) topic(name string, implied map[string]string) manifest.Topic {
	t, values := e.state.Topics[name], map[string]string{}
	for _, s := range keys(t.Own, implied) {
		usual, isImplied := implied[s]
		if d := t.described(s); !isAutomatic(s) && !d.IsSensitive && (!isImplied || usual != t.inForce(s)) {
			values[s] = t.inForce(s)
		}
	}
	if len(t.ReplicaCounts) > 1 { // any number would move some partitions
		t.Replicas = 0
	}
	return manifest.Topic{Name: name, Partitions: t.Partitions, Replicas: t.Replicas,
		Config: manifest.SettingsOf(values)}
}

// isWholeQueue reports whether no part or setting of a queue has been removed.
func (e *exporter) isWholeQueue(name string) bool {
	g := e.state.Groups[name]
	_, hasTopic := e.state.Topics[name]
	_, hasLetters := e.state.Topics[g.Own[setting.DeadLetterTopic]]
	return g.IsShareGroup && hasTopic && hasLetters && e.whyOmitted(name) == "" &&
		!slices.ContainsFunc(keys(protocol.QueueSettings("")), func(s string) bool { return g.Own[s] == "" })
}

// addGroups returns the topics of the queues among them, and their dead-letter topics.
func (e *exporter) addGroups() (jobs, letters map[string]bool) {
	jobs, letters = map[string]bool{}, map[string]bool{}
	for _, name := range keys(e.state.Groups) {
		g := e.state.Groups[name]
		own := maps.Clone(g.Own)
		delete(own, protocol.QueueFinishedTopic)
		switch {
		case e.isWholeQueue(name) && e.scope.Covers(Queue, name):
			jobs[name] = true
			letters[g.Own[setting.DeadLetterTopic]] = true
			defaults := declare.GroupDefaults("dlq."+name, g.Own)
			maps.DeleteFunc(own, func(s, value string) bool { return isPause(s) || defaults[s] == value })
			q := manifest.Queue{Topic: e.topic(name, jobSettings), GroupConfig: manifest.SettingsOf(own)}
			if isTrue(g.Own[protocol.QueuePaused]) {
				q.Paused = new(true)
			}
			e.Queues = append(e.Queues, q)
		case !e.scope.Covers(Group, name):
		case g.Err != nil:
			e.omit(name, g.Err.Error())
		case len(own) > 0:
			e.Groups = append(e.Groups, manifest.Group{Name: name, Config: manifest.SettingsOf(own)})
		}
	}
	return jobs, letters
}

func (e *exporter) addTopics(jobs, letters map[string]bool) {
	for _, name := range keys(e.state.Topics) {
		isWanted := e.scope.Covers(Topic, name)
		if letters[name] && jobs[strings.TrimPrefix(name, "dlq.")] && !matches(e.scope.excluded, Topic, name) {
			change, _ := letterDrift(e.state.Topics[name]) // the queue alone would reset these
			isWanted = isWanted || len(change) > 0
		}
		switch why := e.whyOmitted(name); {
		case jobs[name] || !isWanted || e.state.isInternal(name):
		case why != "":
			e.omit(name, why)
		case letters[name]:
			e.Topics = append(e.Topics, e.topic(name, declare.LetterSettings()))
		default:
			e.Topics = append(e.Topics, e.topic(name, nil))
		}
	}
}

func (e *exporter) addSecurity() {
	for _, name := range keys(e.state.Users) {
		u := manifest.User{Name: name}
		if has := e.state.Users[name]; len(has) == 1 {
			u.Mechanisms = has
		}
		if e.scope.Covers(User, name) {
			e.Users = append(e.Users, u)
		}
	}
	for _, r := range e.state.Rules {
		if e.scope.coversRule(r) {
			e.ACLs = append(e.ACLs, manifest.ACL{Rule: r})
		}
	}
	for _, q := range e.state.Quotas {
		if e.scope.coversQuota(q.Entity) {
			e.Quotas = append(e.Quotas, manifest.Quota{Quota: q})
		}
	}
}

func (e *exporter) addConnectors() {
	for _, name := range keys(e.state.Connectors) {
		has := e.state.Connectors[name]
		c := manifest.Connector{Name: name, Config: manifest.SettingsOf(has.Hide(has.Stored))}
		delete(c.Config, "name")
		for s, shown := range c.Config {
			if IsHidden(shown.Value) {
				c.Config[s] = manifest.Setting{Secret: &manifest.Secret{Env: Variable(name, s)}}
			}
		}
		if has.target() != Running {
			c.State = has.target()
		}
		if e.scope.Covers(Connector, name) {
			e.Connectors = append(e.Connectors, c)
		}
	}
}

func configOf(fields map[string]any, mode string) (c manifest.SchemaConfig) {
	c.Compatibility, _ = fields[levelField].(string)
	c.Policy, _ = fields[policyField].(string)
	if normalizes, isSet := fields[normalizeField].(bool); isSet {
		c.Normalize = &normalizes
	}
	if mode != importing {
		c.Mode = mode
	}
	return c
}

// addSchemas numbers versions without gaps, as an empty registry will.
func (e *exporter) addSchemas(s *transfer.Snapshot) {
	global := configOf(s.Configs[""], s.Modes[""])
	if global.Mode == readWrite { // a file must not open a registry that an operator has closed
		global.Mode = ""
	}
	isUsual := global == manifest.SchemaConfig{Compatibility: "BACKWARD"} || global == manifest.SchemaConfig{}
	if !isUsual && e.scope.Covers(Schema, "*") {
		e.Registry = &manifest.Registry{SchemaConfig: global}
	}
	history, numbers := historyOf(s), map[transfer.Place]int{}
	maps.DeleteFunc(history, func(name string, all []*transfer.Version) bool {
		return !e.scope.Covers(Schema, name) || len(live(all)) == 0
	})
	for name, all := range history {
		for i, v := range live(all) {
			numbers[transfer.Place{Subject: name, Version: v.Number}] = i + 1
		}
	}
	for _, name := range keys(history) {
		subject := manifest.Subject{Name: name, SchemaConfig: configOf(s.Configs[name], s.Modes[name])}
		for i, v := range live(history[name]) {
			schema := manifest.Schema{Version: i + 1, Type: string(v.Type), Text: v.Text,
				Metadata: encoded(v.Metadata), RuleSet: encoded(v.RuleSet)}
			if i > 0 {
				schema.Metadata = uninherited(schema.Metadata, subject.Versions[i-1].Metadata)
				schema.RuleSet = uninherited(schema.RuleSet, subject.Versions[i-1].RuleSet)
			}
			for _, r := range v.References {
				schema.References = append(schema.References, manifest.Reference{Name: r.Name, Subject: r.Subject,
					Version: cmp.Or(numbers[transfer.Referent(name, r)], r.Version)})
			}
			subject.Versions = append(subject.Versions, schema)
		}
		e.Schemas = append(e.Schemas, subject)
	}
}

// uninherited keeps a version without metadata or rules from inheriting the previous version's.
func uninherited(own, previous json.RawMessage) json.RawMessage {
	if own == nil && previous != nil {
		return json.RawMessage("{}")
	}
	return own
}

func encoded(value any) json.RawMessage {
	if transfer.SameJSON(value, nil) {
		return nil
	}
	content, _ := json.Marshal(value) // it was decoded from JSON
	return content
}
