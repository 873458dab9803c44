// Package plan decides which changes make a cluster match a manifest, and which manifest matches a
// cluster. It does no input or output.
package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/manifest"
)

// Options are the choices of the user.
type Options struct {
	// Prune has what is deleted unless the files name it. Its zero value covers nothing.
	Prune Scope
	// ResetsPasswords sets the secrets that cannot be compared.
	ResetsPasswords bool
}

// Plan has changes in the order of their phases. It must not be executed if it has problems.
type Plan struct {
	Changes            []*Change
	Problems, Warnings manifest.Problems
	// Remaining counts the warnings about differences from the files that no change removes.
	Remaining int
}

// Refuse adds a problem.
func (p *Plan) Refuse(at manifest.Place, format string, values ...any) {
	p.Problems = append(p.Problems, manifest.Problem{Place: at, Message: fmt.Sprintf(format, values...)})
}

// Warn adds a warning.
func (p *Plan) Warn(at manifest.Place, format string, values ...any) {
	p.Warnings = append(p.Warnings, manifest.Problem{Place: at, Message: fmt.Sprintf(format, values...)})
}

// differ warns of a difference that remains. It is drift, like a change.
func (p *Plan) differ(at manifest.Place, format string, values ...any) {
	p.Remaining++
	p.Warn(at, format, values...)
}

// HasDrift reports whether the cluster is known to differ from the files.
func (p *Plan) HasDrift() bool { return len(p.Changes)+p.Remaining > 0 }

func (p *Plan) add(c Change) { p.Changes = append(p.Changes, &c) }

// Count returns how many resources have changes with an action.
func (p *Plan) Count(action Action) int {
	all := map[string]bool{}
	for _, c := range p.Changes {
		if c.Action == action {
			all[c.String()] = true
		}
	}
	return len(all)
}

// Phases returns the changes of each phase that has some.
func (p *Plan) Phases() (all [][]*Change) {
	for i, c := range p.Changes {
		if i == 0 || p.Changes[i-1].Phase != c.Phase {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], c)
	}
	return all
}

type planner struct {
	Plan
	Options
	files *manifest.Manifest
	state *State
	// topics and groups have the names that the files declare, also as parts of queues.
	topics, groups map[string]bool
	// deleted are the topics that are pruned.
	deleted map[string]bool
	// users are those that the files declare.
	users map[string]bool
	// typed is the scope before it is narrowed to the kinds in the files.
	typed Scope
	// surplus and unpruned have what stays although the files lack it.
	surplus  map[holding]int
	unpruned map[Kind][]string
	// owners has the connector or group that names a topic.
	owners map[string]string
	// ownersDoubt is why a connector of the files may have a topic that owners lacks.
	ownersDoubt string
	// unchecked is why any other connector may have one. That is no evidence against a deletion.
	unchecked string
}

// Make returns the plan for a manifest and a state.
func Make(files *manifest.Manifest, state *State, o Options) *Plan {
	included := o.Prune.included
	o.Prune = o.Prune.For(files)
	p := &planner{Options: o, files: files, state: state, typed: Scope{included, o.Prune.excluded},
		users: map[string]bool{}, surplus: map[holding]int{}, unpruned: map[Kind][]string{},
		topics: map[string]bool{}, groups: map[string]bool{}, deleted: map[string]bool{}}
	if !p.typed.IsEmpty() {
		p.findOwners()
	}
	p.planTopics()
	p.planGroups()
	p.pruneGroups()
	p.pruneTopics()
	p.planBudgets()
	p.planUsers()
	p.pruneUsers()
	p.planQuotas()
	p.planACLs()
	p.planSchemas()
	p.planConnectors()
	p.warnOfSurplus()
	p.warnOfOtherKinds()
	slices.SortStableFunc(p.Changes, func(a, b *Change) int { return cmp.Compare(a.Phase, b.Phase) })
	return &p.Plan
}

// keep reports that something in the scope is not deleted.
func (p *planner) keep(kind Kind, name, why string) {
	p.Warn(manifest.Place{}, "%s %s is not pruned: %s", kind, name, why)
}

// keys returns those of several maps, in order.
func keys[V any](all ...map[string]V) (names []string) {
	for _, m := range all {
		names = slices.AppendSeq(names, maps.Keys(m))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// lookUp returns nil for a missing name.
func lookUp(values map[string]string, name string) *string {
	if value, found := values[name]; found {
		return &value
	}
	return nil
}
