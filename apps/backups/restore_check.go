package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// check runs what a dry run and a restore have in common after their plan, and changes nothing. It
// returns all objections of the cluster at once, and reads the objects only if there is none.
func (r *restoration) check(ctx context.Context, a additions) error {
	groups := r.planGroups()
	if err := r.checkRights(ctx, a, groups); err != nil {
		return err // the other checks need these rights too
	}
	var objections []error
	for _, check := range []func() error{
		func() error { return checkTogether(r.targets, r.Configs) },
		func() error { return r.checkTopics(ctx) },
		func() error { return r.add(ctx, additions{settings: a.settings, quotas: a.quotas, validateOnly: true}) },
		func() error { return r.checkGroups(ctx, groups) },
		func() error { return r.checkShareGroups(ctx) },
		func() error { return r.checkSchemas(ctx) },
	} {
		err := check()
		objections = append(objections, err)
		if isTransient(err) { // it has used up the patience
			break
		}
	}
	if err := errors.Join(objections...); err != nil {
		return err
	}
	defer r.copied.Store(0) // a dry run counts what it reads
	return r.withProgress(ctx, r.checkObjects)
}

// checkTopics has the controller check names, replicas, settings and subjects. It cannot check a
// `_schemas` that is going to replace an unused one.
func (r *restoration) checkTopics(ctx context.Context) error {
	for _, t := range r.targets {
		wanted := min(r.Nodes, int(t.saved.ReplicationFactor))
		if !t.isBegun && r.ReplicationFactor == 0 && int(t.ReplicationFactor) < wanted {
			return fmt.Errorf("%s needs %d nodes, and the cluster has %d in service: wait for them, or pass --replicas",
				t.Name, wanted, r.cluster.Nodes)
		}
	}
	if r.schemas == nil || r.schemas.isBegun {
		return r.begin(ctx, r.targets, true)
	}
	if int(r.schemas.ReplicationFactor) > r.cluster.Nodes {
		return fmt.Errorf("%s cannot have %d replicas on %s: lower --replicas", r.schemas.Name, r.schemas.ReplicationFactor,
			text.Plural(r.cluster.Nodes, "node"))
	}
	return r.begin(ctx, filter(r.targets, func(t *target) bool { return t != r.schemas }), true)
}

// checkTogether refuses topics that exclude each other. The controller checks each one alone.
func checkTogether(targets []*target, configs map[string]string) error {
	if configs["nats.subjects"] != "" && len(targets) > 1 {
		return errors.New("--config nats.subjects would give several topics the same subjects: restore one topic at a time")
	}
	byMetricName := map[string]string{}
	for _, t := range targets {
		key := strings.ReplaceAll(t.Name, ".", "_")
		if other, taken := byMetricName[key]; taken {
			return fmt.Errorf("the names %s and %s collide, since they differ only in . and _: choose another one", other, t.Name)
		}
		byMetricName[key] = t.Name
	}
	return nil
}

// needs returns the rights that apply needs after it has added the rules.
func (r *restoration) needs(a additions, groups []backup.Group) (all []restoring.Need) {
	seen := map[restoring.Need]bool{}
	add := func(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
		if need := (restoring.Need{Operation: op, Type: kind, Name: name}); !seen[need] {
			seen[need] = true
			all = append(all, need)
		}
	}
	for _, u := range a.users {
		add(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeUser, u.Name)
	}
	for _, t := range r.targets {
		add(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, message.ClusterResource)
		add(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, t.Name)
		add(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, t.Name)
		if t.Attach {
			add(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.From)
		}
		if _, exists := r.cluster.Topics[t.Name]; exists && !t.isBegun { // an unused `_schemas`
			add(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, t.Name)
		}
	}
	for _, p := range partitionsOf(r.targets) {
		if p.Partitions[p.index].Base != p.tier().Start && p.isWhole() {
			add(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, p.Name)
		}
	}
	for _, g := range groups {
		add(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, g.Name)
		for _, o := range g.Offsets {
			add(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, o.Topic)
		}
	}
	return all
}

// checkRights asks whether the user has its rights, also under the rules that are restored.
func (r *restoration) checkRights(ctx context.Context, a additions, groups []backup.Group) error {
	var rules []message.ACL
	for _, c := range a.rules {
		rules = append(rules, message.ACL{ResourceType: c.ResourceType, Pattern: c.ResourcePatternType, Name: c.ResourceName,
			Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType})
	}
	encoded, _ := json.Marshal(rules) // it has only texts and numbers
	if len(encoded) > restoring.QueryBytesMax-2*chunkBytes {
		r.warnf("the backup has too many rules to check what they leave to this user: use a super user")
		return nil
	}
	for _, some := range chunks(r.needs(a, groups), func(n restoring.Need) int { return 64 + 2*len(n.Name) }) {
		reply, err := r.ask(ctx, restoring.Query{Rights: &restoring.Rights{Rules: rules, Needs: some}})
		if err != nil {
			return err
		}
		for _, p := range reply.Problems {
			if err := problemError(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkObjects notes the damage of the objects that are still to be copied, and returns a refusal
// of the store.
func (r *restoration) checkObjects(ctx context.Context) error {
	all := partitionsOf(r.targets)
	return inParallel(ctx, len(all), r.Parallel, func(ctx context.Context, _, i int) error {
		if r.DryRun {
			defer r.done.Add(1)
		}
		if all[i].Attach || !all[i].isWhole() {
			return nil
		}
		return all[i].note((&filler{restoration: r, targetPartition: all[i]}).checkObjects(ctx))
	})
}

// checkObjects reads the index of each object, which shows that it exists and may be read. A dry
// run reads the records too. A restore checks them as it copies them, so that it downloads nothing
// twice.
func (f *filler) checkObjects(ctx context.Context) error {
	next := f.tier().Start
	if f.isBegun {
		end, err := f.append(ctx, -1, nil, false) // it only asks where the log ends
		if err != nil {
			return err
		}
		next = max(next, end)
	}
	if next >= f.tier().End {
		return nil
	}
	if f.DryRun {
		return remote.Scan(f.store, f.tier(), next, func(batches []byte) error {
			f.copied.Add(int64(len(batches)))
			return ctx.Err()
		})
	}
	m, err := remote.ReadManifest(f.store, f.tier())
	if m == nil {
		return err
	}
	return m.Walk(f.store, next, func(e remote.Entry) error {
		if e.Base > next {
			return &remote.Damaged{First: next, Next: e.Base, Err: remote.ErrHole}
		}
		next = e.Next
		if _, err := remote.ReadIndex(f.store, e); err != nil {
			return err
		}
		return ctx.Err()
	})
}
