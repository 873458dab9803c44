package registry

import (
	"iter"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
)

// anyContext begins a prefix that is looked for in all contexts.
const anyContext = ":*:"

// withPrefix yields the versions of the subjects that the parameter subjectPrefix chooses.
func (q *request) withPrefix(byDefault string) iter.Seq[*catalog.Version] {
	prefix := q.query.Get("subjectPrefix")
	if !q.query.Has("subjectPrefix") {
		prefix = byDefault
	}
	prefix, inAll := strings.CutPrefix(prefix, anyContext)
	inAll = inAll && q.context == ""
	prefix = catalog.Qualify(q.context, prefix)
	return func(yield func(*catalog.Version) bool) {
		start := prefix
		if inAll {
			start = ""
		}
		for v := range q.catalog.WithPrefix(start) {
			matches := catalog.Context(v.Subject) == catalog.Context(prefix)
			if inAll {
				matches = strings.HasPrefix(catalog.Unqualified(v.Subject), prefix)
			}
			if matches && !yield(v) {
				return
			}
		}
	}
}

func (q *request) listSubjects() (any, error) {
	if err := q.load(); err != nil {
		return nil, err
	}
	var last string
	counts := func(v *catalog.Version) bool {
		if v.Subject == last {
			return false
		}
		last = v.Subject
		return q.listed(&catalog.Version{Deleted: q.catalog.Latest(v.Subject) == nil}) && q.user.May(Read, v.Subject)
	}
	return paged(q, distinct(q.withPrefix(anyContext), counts, func(v *catalog.Version) string { return v.Subject }))
}

func (q *request) listSchemas() (any, error) {
	if err := q.load(); err != nil {
		return nil, err
	}
	return paged(q, func(yield func(subjects.Entity) bool) {
		var subject string
		var newest *catalog.Version // nil if the user may not read the subject
		for v := range q.withPrefix("") {
			if v.Subject != subject {
				subject = v.Subject
				newest = nil
				if q.user.May(Read, subject) {
					newest = catalog.First(q.catalog.Newest(subject), q.listed)
				}
			}
			if newest == nil || !q.listed(v) || v != newest && q.flag("latestOnly") {
				continue
			}
			e := subjects.EntityOf(v)
			// The response has begun, so it cannot be refused.
			if text, err := q.returnedText(v); err == nil {
				e.Text = text
			}
			if !yield(e) {
				return
			}
		}
	})
}

func (q *request) listContexts() (any, error) {
	if err := q.load(); err != nil {
		return nil, err
	}
	var names []string
	for _, context := range q.catalog.Contexts() {
		isVisible := func(v *catalog.Version) bool { return q.user.May(Read, v.Subject) }
		name := catalog.ContextName(context)
		if strings.HasPrefix(name, q.query.Get("contextPrefix")) && (context == "" || catalog.First(q.catalog.InScope(context), isVisible) != nil) {
			names = append(names, name)
		}
	}
	return paged(q, slices.Values(names))
}

func (q *request) listVersions() (any, error) {
	subject, err := q.loadSubject(Read)
	if err != nil {
		return nil, err
	}
	if _, err := q.findVersion(subject, subjects.Latest, q.flag("deleted") || q.flag("deletedOnly")); err != nil {
		return nil, err
	}
	return paged(q, distinct(q.catalog.Versions(subject), q.listed, func(v *catalog.Version) int32 { return v.Number }))
}

// loadVersion returns the version of the path, if the user may read it.
func (q *request) loadVersion(deleted bool) (*catalog.Version, error) {
	number, err := q.versionNumber()
	if err == nil {
		err = q.load()
	}
	if err != nil {
		return nil, err
	}
	subject := q.resolve()
	v, err := q.findVersion(subject, number, deleted)
	if v == nil || !q.mayRead(v) {
		if refusal := q.user.Require(Read, subject); refusal != nil {
			return nil, refusal
		}
	}
	return v, err
}

func (q *request) version() (any, error) {
	v, err := q.loadVersion(q.flag("deleted"))
	if err != nil {
		return nil, err
	}
	return q.entity(v)
}

func (q *request) textOfVersion() (any, error) {
	v, err := q.loadVersion(q.flag("deleted"))
	if err != nil {
		return nil, err
	}
	e, err := q.entity(v)
	return plainText(e.Text), err
}

func (q *request) referrers() (any, error) {
	v, err := q.loadVersion(true)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for by := range q.catalog.Referrers(v) {
		if !by.Deleted && q.mayRead(by) {
			ids = append(ids, by.ID)
		}
	}
	slices.Sort(ids)
	return paged(q, slices.Values(slices.Compact(ids)))
}

// latestWithMetadata returns the newest version that has the properties of the query.
func (q *request) latestWithMetadata() (any, error) {
	subject, err := q.loadSubject(Read)
	if err != nil {
		return nil, err
	}
	keys, values := q.query["key"], q.query["value"]
	if len(keys) != len(values) {
		return nil, subjects.Errorf(subjects.BadRequest, "Each parameter key needs a parameter value")
	}
	if _, err := q.findVersion(subject, subjects.Latest, q.flag("deleted")); err != nil {
		return nil, err
	}
	wanted := map[string]string{}
	for i, key := range keys {
		wanted[key] = values[i]
	}
	v := catalog.First(q.catalog.Newest(subject), func(v *catalog.Version) bool { return q.listed(v) && v.Metadata.HasProperties(wanted) })
	if v == nil {
		return nil, subjects.ErrSchemaNotFound
	}
	return q.entity(v)
}

func (q *request) lookUp() (any, error) {
	subject, p, err := q.loadProposal()
	if err != nil {
		return nil, err
	}
	v, err := withRules(q, func(rules subjects.Rules) (*catalog.Version, error) {
		return rules.Lookup(subject, *p, q.flag("deleted"))
	})
	if err != nil {
		return nil, err
	}
	if !q.mayRead(v) {
		return nil, subjects.ErrSchemaNotFound
	}
	return q.entity(v)
}

func (q *request) check() (any, error) {
	subject, p, err := q.loadProposal()
	if err == nil {
		err = q.user.Require(Read, subject)
	}
	if err != nil {
		return nil, err
	}
	var with *catalog.Version
	if len(q.arguments) > 1 {
		number, err := q.versionNumber()
		if err != nil {
			return nil, err
		}
		with, err = q.findVersion(subject, number, false)
		if err != nil && number != subjects.Latest {
			return nil, subjects.ErrVersionNotFound(number)
		}
	}
	verdict, err := withRules(q, func(rules subjects.Rules) (subjects.Verdict, error) { return rules.Check(subject, *p, with) })
	if err == nil && verdict.Compatible && (with == nil || with == q.catalog.Latest(subject)) {
		var hazard *subjects.Hazard
		hazard, err = q.findHazard(subject, p)
		if hazard != nil { // the registration would fail
			verdict = subjects.Verdict{Messages: []string{hazard.Reason()}}
		}
	}
	if !q.flag("verbose") {
		verdict.Messages = nil
	}
	return verdict, err
}

// ownScope loads the catalog, and returns the subject or context of the path if the user may read
// its settings. An alias has settings of its own.
func (q *request) ownScope() (string, error) {
	if err := q.user.Require(Read, q.scope()); err != nil {
		return "", err
	}
	return q.scope(), q.load()
}

func (q *request) config() (any, error) {
	scope, err := q.ownScope()
	switch {
	case err != nil:
		return nil, err
	case scope == "" || q.flag("defaultToGlobal"):
		return q.catalog.Config(scope), nil
	case q.catalog.OwnConfig(scope) == nil:
		return nil, subjects.Errorf(subjects.ConfigNotSet, "Subject '%.1024s' does not have subject-level compatibility configured", scope)
	}
	return subjects.Rules{Catalog: q.catalog}.ShownConfig(scope), nil
}

func (q *request) mode() (any, error) {
	scope, err := q.ownScope()
	switch {
	case err != nil:
		return nil, err
	case scope == "" || q.flag("defaultToGlobal"):
		return subjects.ModeEntity{Mode: q.catalog.Mode(scope)}, nil
	case q.catalog.OwnMode(scope) == "":
		return nil, subjects.Errorf(subjects.ModeNotSet, "Subject '%.1024s' does not have subject-level mode configured", scope)
	}
	return subjects.ModeEntity{Mode: q.catalog.OwnMode(scope)}, nil
}
