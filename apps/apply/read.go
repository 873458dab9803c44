package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
)

// reader reads only the parts of a cluster that the files or the scope concern, so a user needs no
// rights on others.
type reader struct {
	Cluster
	Options
	files   *manifest.Manifest
	scope   plan.Scope
	exports bool
	// settingsFrom is nil unless one node is to be asked for settings.
	settingsFrom kmsg.Requestor

	state           plan.State
	nodes           []int32
	problems, notes manifest.Problems
}

// part is a part of the state, with the kinds that need it in the files and in the scope.
type part struct {
	name             string
	inFiles, inScope []plan.Kind
	read             func(context.Context) error
}

func kinds(all ...plan.Kind) []plan.Kind { return all }

func (r *reader) brokerParts() []part {
	return []part{
		{"topics", kinds(plan.Topic, plan.Queue), kinds(plan.Topic, plan.Queue, plan.Schema), r.readTopics},
		{"groups", kinds(plan.Queue, plan.Group), kinds(plan.Queue, plan.Group, plan.Topic), r.readGroups},
		{"users", kinds(plan.User), kinds(plan.User), r.readUsers},
		{"ACLs", kinds(plan.ACL, plan.User), kinds(plan.ACL, plan.User), r.readRules},
		{"quotas", kinds(plan.Quota, plan.User), kinds(plan.Quota, plan.User), r.readQuotas},
		{"budgets", kinds(plan.Budget, plan.Topic, plan.Queue), kinds(plan.Budget), r.readBudgets},
	}
}

// placeOf returns the place of a resource that needs a part.
func (r *reader) placeOf(p part) (at manifest.Place, found bool) {
	for i := 0; i < len(p.inFiles) && !found; i++ {
		at, found = plan.KindsIn(r.files)[p.inFiles[i]]
	}
	return at, found
}

func (r *reader) needs(p part) bool {
	_, found := r.placeOf(p)
	return found || r.scope.Concerns(p.inScope...)
}

var (
	errNoRegistry = errors.New("name the schema registry with --registry")
	errNoWorkers  = errors.New("name a worker of Connect with --connect")
)

func (r *reader) read(ctx context.Context) error {
	if err := repeat(ctx, r.Wait, func() error { return r.readNodes(ctx) }); err != nil {
		return fmt.Errorf("list the brokers: %w", withCause(err))
	}
	var failures manifest.Problems
	for _, p := range append(r.brokerParts(),
		part{"passwords", kinds(plan.User), nil, r.readPasswords},
		part{"schemas", kinds(plan.Schema, plan.Registry), kinds(plan.Schema), r.readSchemas},
		part{"connectors", kinds(plan.Connector), kinds(plan.Connector, plan.Topic), r.readConnectors}) {
		if !r.needs(p) {
			continue
		}
		err := repeat(ctx, r.Wait, func() error { return p.read(ctx) })
		isLacking := fault.IsOneOf(err, errNoRegistry, errNoWorkers, kerr.ClusterAuthorizationFailed)
		if errors.Is(err, kerr.ClusterAuthorizationFailed) {
			err = errors.New("the user lacks the right DESCRIBE or DESCRIBE_CONFIGS on the cluster")
		}
		switch at, _ := r.placeOf(p); {
		case err == nil:
		case r.exports && isLacking && !r.scope.Names(p.inFiles[0]):
			r.note(at, "left out the %s: %v", p.name, err)
		default:
			failures = append(failures, problem(at, "the %s cannot be read: %v", p.name, withCause(err)))
		}
	}
	if len(failures) > 0 {
		return append(failures, r.problems...)
	}
	return r.readLeftoverRules(ctx)
}

// readLeftoverRules reads the ACLs that a scope would cover, had the files any. That needs no
// right, since a pipeline may be only for topics.
func (r *reader) readLeftoverRules(ctx context.Context) error {
	if r.state.Rules != nil || !r.Prune.Concerns(plan.ACL) {
		return nil
	}
	err := repeat(ctx, r.Wait, func() error { return r.readRules(ctx) })
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("read the ACLs: %w", withCause(err))
	}
	return nil
}

func problem(at manifest.Place, format string, values ...any) manifest.Problem {
	return manifest.Problem{Place: at, Message: fmt.Sprintf(format, values...)}
}

func (r *reader) note(at manifest.Place, format string, values ...any) {
	r.notes = append(r.notes, problem(at, format, values...))
}

func (r *reader) readUsers(ctx context.Context) error {
	users, err := security.ListUsers(ctx, r.Kafka)
	r.state.Users = map[string][]string{}
	for _, u := range users {
		r.state.Users[u.Name] = u.Mechanisms
	}
	return err
}

func (r *reader) readRules(ctx context.Context) (err error) {
	r.state.Caller = security.OwnPrincipal(ctx, r.Kafka)
	r.state.Rules, err = security.ListRules(ctx, r.Kafka, security.AnyRule())
	if errors.Is(err, kerr.SecurityDisabled) && len(r.files.ACLs) == 0 {
		return nil
	}
	if err == nil && !r.exports && r.settingsFrom == nil {
		r.state.Policy = security.FindPolicy(ctx, r.Kafka, r.state.Rules)
	}
	if err == nil {
		r.noteUnmatchedGroups(ctx)
	}
	return err
}

// noteUnmatchedGroups warns of the ACLs for groups in the files, or in an export.
func (r *reader) noteUnmatchedGroups(ctx context.Context) {
	var at manifest.Place
	var rules []security.Rule
	if i := slices.IndexFunc(r.files.ACLs, func(a manifest.ACL) bool { return a.Rule.IsForGroup() }); i >= 0 {
		at = r.files.ACLs[i].Place
		rules = append(rules, r.files.ACLs[i].Rule)
	} else if r.exports {
		rules = r.state.Rules
	}
	if warning := security.GroupWarning(ctx, r.Kafka, rules); warning != "" {
		r.note(at, "%s", warning)
	}
}

func (r *reader) readQuotas(ctx context.Context) (err error) {
	r.state.Quotas, err = security.ListQuotas(ctx, r.Kafka)
	isForWarnings := len(r.files.Quotas) == 0 && !r.scope.Concerns(plan.Quota, plan.User)
	if isForWarnings && errors.Is(err, kerr.ClusterAuthorizationFailed) {
		r.note(manifest.Place{}, "the users' quotas are not compared: that needs DESCRIBE_CONFIGS on the cluster")
		return nil
	}
	return err
}

func (r *reader) readSchemas(ctx context.Context) (err error) {
	if r.Registry == nil {
		return errNoRegistry
	}
	var names []string
	if r.scope.Concerns(plan.Schema) {
		names, err = transfer.Subjects(ctx, r.Registry)
	}
	if r.exports { // a run that prunes needs all, since any can reference one in the scope
		names = slices.DeleteFunc(names, func(name string) bool { return !r.scope.Covers(plan.Schema, name) })
	}
	if err == nil {
		r.state.Schemas, err = transfer.ReadSnapshot(ctx, r.Registry, append(names, plan.SubjectsIn(r.files)...))
	}
	return err
}
