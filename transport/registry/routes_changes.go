package registry

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// change decides on this node first. Only a change that needs records goes to the leader, which
// decides again. So refusals and known schemas do not hold up the writes of others.
func (q *request) change(right Right, c *subjects.Change) (any, error) {
	if q.catalog == nil {
		if err := q.load(); err != nil {
			return nil, err
		}
	}
	decision, err := withRules(q, func(rules subjects.Rules) (subjects.Decision, error) { return rules.Decide(c) })
	if err != nil || len(decision.Records) == 0 {
		return decision.Response, err
	}
	if err := q.user.Require(right, c.Subject); err != nil {
		return nil, err
	}
	if c.Action == subjects.Register {
		if hazard, err := q.findHazard(c.Subject, c.Schema); err != nil {
			return nil, err
		} else if hazard != nil {
			return nil, hazard.Refusal()
		}
	}
	response, err := q.routes.opts.Store.Change(q.http.Context(), c)
	q.user.Changed(right, c, err)
	return response, err
}

// register needs only the right to read for a schema that is registered. Serializers register the
// references of their schema, whose subjects belong to others.
func (q *request) register() (any, error) {
	subject, p, err := q.loadProposal()
	if err != nil {
		return nil, err
	}
	if !q.user.May(Write, subject) {
		v, _ := withRules(q, func(rules subjects.Rules) (*catalog.Version, error) { return rules.Lookup(subject, *p, false) })
		if v == nil || !q.mayRead(v) {
			return nil, q.requireWrite(subject)
		}
		return q.registered(subjects.Registered(v), subject)
	}
	right := Write
	if p.ID != nil && (*p.ID > 0 || *p.ID == 0 && q.catalog.Mode(subject) == catalog.Import) {
		right = Import
	} else {
		p.ID = nil // the mode may have changed when the leader decides
	}
	// A refusal of the rules would show what an id has.
	if right == Import && q.catalog.Mode(subject) == catalog.Import {
		if err := q.user.Require(Import, subject); err != nil {
			return nil, err
		}
	}
	response, err := q.change(right, &subjects.Change{Action: subjects.Register, Subject: subject, Schema: p})
	if err != nil || !q.query.Has("format") && !strings.EqualFold(string(p.Type), string(format.Protobuf)) {
		return response, err
	}
	e, isKnown := response.(subjects.Entity)
	if !isKnown {
		if err := json.Unmarshal(response.(json.RawMessage), &e); err != nil {
			return nil, err
		}
	}
	return q.registered(e, subject)
}

// requireWrite returns the refusal for a user who may not write, also if the right has just
// arrived.
func (q *request) requireWrite(subject string) error {
	if err := q.user.Require(Write, subject); err != nil {
		return err
	}
	return subjects.Errorf(subjects.Unavailable, "The user's rights have changed: try again")
}

func (q *request) registered(e subjects.Entity, subject string) (any, error) {
	err := q.render(&e, subject)
	return e, err
}

func (q *request) deleteSubject() (any, error) {
	subject, err := q.loadSubject(Delete)
	if err != nil {
		return nil, err
	}
	return q.change(Delete, &subjects.Change{Action: subjects.DeleteSubject, Subject: subject, Permanent: q.flag("permanent")})
}

func (q *request) deleteVersion() (any, error) {
	number, err := q.versionNumber()
	if err != nil {
		return nil, err
	}
	subject, err := q.loadSubject(Delete)
	if err != nil {
		return nil, err
	}
	if number == subjects.Latest {
		v, err := q.findVersion(subject, number, q.flag("permanent"))
		if err != nil {
			return nil, err
		}
		number = v.Number
	}
	return q.change(Delete, &subjects.Change{Action: subjects.DeleteVersion, Subject: subject, Version: number, Permanent: q.flag("permanent")})
}

// deleteContext only confirms that a context is empty. Such a one is not listed, and keeps its
// highest id.
func (q *request) deleteContext() (any, error) {
	context := contextNamed(q.arguments[0])
	if err := cmp.Or(q.user.Require(Configure, context), q.load()); err != nil {
		return nil, err
	}
	if catalog.First(q.catalog.InScope(context), nil) != nil {
		return nil, subjects.Errorf(subjects.ContextNotEmpty, "The context is not empty: delete its subjects permanently first")
	}
	return noContent{}, nil
}

// configure changes a setting of the path's subject or context.
func (q *request) configure(right Right, c *subjects.Change) (any, error) {
	c.Subject = q.scope()
	if err := q.user.Require(right, c.Subject); err != nil {
		return nil, err
	}
	return q.change(right, c)
}

func (q *request) setConfig() (any, error) {
	c := &subjects.Change{Action: subjects.SetConfig}
	if err := q.readBody(&c.Config); err != nil {
		return nil, err
	}
	// an alias lets a topic accept the schemas of another subject, and refusals show their fields
	var alias string
	if json.Unmarshal(c.Config["alias"], &alias) == nil && alias != "" {
		if err := q.user.Require(Read, catalog.Qualify(catalog.Context(q.scope()), alias)); err != nil {
			return nil, err
		}
	}
	return q.configure(Configure, c)
}

func (q *request) deleteConfig() (any, error) {
	return q.configure(Configure, &subjects.Change{Action: subjects.DeleteConfig})
}

func (q *request) setMode() (any, error) {
	var body subjects.ModeEntity
	if err := q.readBody(&body); err != nil {
		return nil, err
	}
	mode, right := catalog.Mode(strings.ToUpper(string(body.Mode))), Configure
	if mode == catalog.Import {
		right = Import
	}
	return q.configure(right, &subjects.Change{Action: subjects.SetMode, Mode: mode, Force: q.flag("force")})
}

func (q *request) deleteMode() (any, error) {
	return q.configure(Configure, &subjects.Change{Action: subjects.DeleteMode})
}
