package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// itemsPerRequest limits the users or quotas of one request.
const itemsPerRequest = 500

// additions are the metadata of a backup that the cluster lacks.
type additions struct {
	blocks   []backup.Block
	users    []restoring.User
	rules    []kmsg.CreateACLsRequestCreation
	quotas   []kmsg.AlterClientQuotasRequestEntry
	settings []kmsg.IncrementalAlterConfigsRequestResource
	// validateOnly has the cluster check settings and quotas, and not add them.
	validateOnly bool
}

func (r *restoration) wants(p Part) bool { return !slices.Contains(r.Skip, p) }

func (r *restoration) planAdditions(ctx context.Context) (a additions, err error) {
	if r.cluster.AllowsByDefault && len(r.catalog.ACLs) > 0 {
		r.warnf("this cluster has allow.everyone.if.no.acl.found=true, so every user can use the topics that have no rules")
	}
	r.warnOfGroupRules(ctx)
	if len(r.Topics) > 0 {
		return r.planForTopics(ctx)
	}
	m, err := awaitMetadata(ctx, r.client, r.Patience)
	if err != nil {
		return a, err
	}
	a.blocks = r.missingBlocks(m.Saved.Blocks)
	if r.wants(Users) {
		a.users = r.missingUsers(m.Saved.Credentials)
	}
	if r.wants(Rules) {
		a.rules = r.missingRules(m.Saved.ACLs)
	}
	if r.wants(Quotas) {
		a.quotas = r.missingQuotas(m.Saved.Quotas)
	}
	if r.wants(Settings) {
		a.settings = r.missingSettings(r.catalog.Configs, m.Saved.Configs)
	}
	if r.result.Resumed && !r.AddAccess && len(a.users)+len(a.rules) > 0 {
		return a, fmt.Errorf("an earlier run has restored topics, and the cluster lacks %s and %s of the backup, which may have been "+
			"revoked since: leave them out with --skip users,rules, or restore them with --add-access",
			text.Plural(len(a.users), "user"), text.Plural(len(a.rules), "rule"))
	}
	maps.Copy(r.result.Counts, map[Part]int{Users: len(a.users), Rules: len(a.rules), Quotas: len(a.quotas)})
	if len(a.rules) > 0 {
		_, err = r.topicRules(ctx) // it needs an authorizer
	}
	return a, err
}

// warnOfGroupRules warns if the backup has ACLs for groups that the cluster cannot match.
func (r *restoration) warnOfGroupRules(ctx context.Context) {
	var rules []security.Rule
	for _, a := range r.catalog.ACLs {
		rules = append(rules, security.Rule{Principal: a.Principal})
	}
	if warning := security.GroupWarning(ctx, r.client, rules); warning != "" && r.wants(Rules) {
		r.warnf("%s", strings.TrimSuffix(warning, "."))
	}
}

// planForTopics is planAdditions for a restore of single topics.
func (r *restoration) planForTopics(ctx context.Context) (a additions, err error) {
	if r.wants(Rules) {
		if err := r.checkProtection(ctx); err != nil {
			return a, err
		}
	}
	a.settings, err = r.planShareSettings(ctx)
	return a, err
}

func (r *restoration) missingUsers(existing []backup.Credential) (users []restoring.User) {
	byUser := func(all []backup.Credential) map[string][]restoring.Keys {
		keys := map[string][]restoring.Keys{}
		for _, c := range all {
			keys[c.User] = append(keys[c.User], restoring.Keys{Mechanism: message.SCRAMMechanism(c.Mechanism), Iterations: c.Iterations,
				Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey})
		}
		return keys
	}
	has, saved := byUser(existing), byUser(r.catalog.Credentials)
	for _, name := range slices.Sorted(maps.Keys(saved)) {
		differs := func(k restoring.Keys) bool {
			return !slices.ContainsFunc(saved[name], func(s restoring.Keys) bool { return slices.Equal(s.StoredKey, k.StoredKey) })
		}
		switch {
		case name == r.cluster.FirstAdministrator: // its first key would end this login
			r.warnf("%s keeps the password of sasl.jaas.config, with which this restore runs: replace it with 'troupe user add %s'",
				name, text.Quote(name))
		case slices.ContainsFunc(has[name], differs):
			r.warnf("the user %s exists, and keeps the password that it has in this cluster", name)
		case len(has[name]) < len(saved[name]):
			users = append(users, restoring.User{Name: name, Keys: saved[name]})
		}
	}
	return users
}

func (r *restoration) missingRules(existing []backup.ACL) (rules []kmsg.CreateACLsRequestCreation) {
	has := map[backup.ACL]bool{}
	for _, a := range existing {
		has[a] = true
	}
	for _, a := range filter(r.catalog.ACLs, func(a backup.ACL) bool { return !has[a] }) {
		rules = append(rules, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceType(a.ResourceType), ResourceName: a.Name,
			ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), Principal: a.Principal, Host: a.Host,
			Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
	}
	return rules
}

func (r *restoration) missingQuotas(existing []backup.Quota) (quotas []kmsg.AlterClientQuotasRequestEntry) {
	key := func(q backup.Quota) string {
		encoded, _ := json.Marshal(q.Entity) // it has only texts
		return string(encoded)
	}
	has := map[string]map[string]float64{}
	for _, q := range existing {
		has[key(q)] = q.Values
	}
	for _, q := range r.catalog.Quotas {
		var entry kmsg.AlterClientQuotasRequestEntry
		for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: q.Entity[kind]})
		}
		for _, name := range missingValues(r, q.Values, has[key(q)], key(q)) {
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: name, Value: q.Values[name]})
		}
		if entry.Ops != nil {
			quotas = append(quotas, entry)
		}
	}
	return quotas
}

func (r *restoration) missingSettings(saved, existing []backup.Config) (resources []kmsg.IncrementalAlterConfigsRequestResource) {
	for _, c := range saved {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(c.ResourceType), ResourceName: c.Name}
		if resource.ResourceType == kmsg.ConfigResourceTypeBroker && c.Name != "" {
			r.warnf("the settings of the single node %s are left out", c.Name)
			continue
		}
		var has map[string]string
		if i := slices.IndexFunc(existing, func(e backup.Config) bool { return e.ResourceType == c.ResourceType && e.Name == c.Name }); i >= 0 {
			has = existing[i].Values
		}
		for _, name := range missingValues(r, c.Values, has, cmp.Or(c.Name, "the cluster")) {
			if r.leavesOut(message.ResourceKind(c.ResourceType), cmp.Or(c.Name, "the cluster"), name) {
				continue
			}
			resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(c.Values[name])})
		}
		if resource.Configs != nil {
			resources = append(resources, resource)
			r.result.Counts[Settings] += len(resource.Configs)
		}
	}
	return resources
}

// missingValues returns the names that only the backup has, and warns of those with other values.
func missingValues[V comparable](r *restoration, saved, has map[string]V, owner string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(saved)) {
		if value, ok := has[name]; !ok {
			names = append(names, name)
		} else if value != saved[name] {
			r.warnf("%s of %s stays %v; the backup has %v", name, owner, value, saved[name])
		}
	}
	return names
}

// send repeats a request while it or check has a transient error.
func send[R kmsg.Response](ctx context.Context, r *restoration, q kmsg.Request, check func(R) error) error {
	return persist(ctx, r.Patience, func() error {
		response, err := request(ctx, r.client, q)
		if err != nil {
			return err
		}
		return check(response.(R))
	})
}

func refusalError(code int16, text *string) error {
	return problemError(message.Problem{Code: message.Code(code), Message: *cmp.Or(text, new(""))})
}

// add adds the blocks first, before their users can log in. It adds the rules last, since they can
// take this client's rights away.
func (r *restoration) add(ctx context.Context, a additions) error {
	if err := r.addBlocks(ctx, a.blocks); err != nil {
		return fmt.Errorf("the blocks cannot be restored: %w", err)
	}
	for _, step := range []struct {
		part Part
		add  func(context.Context, additions) error
	}{{Settings, r.addSettings}, {Users, r.addUsers}, {Quotas, r.addQuotas}, {Rules, r.addRules}} {
		if err := step.add(ctx, a); err != nil {
			return fmt.Errorf("the %s cannot be restored, and --skip %[1]s leaves them out: %w", step.part, err)
		}
	}
	return nil
}

func (r *restoration) addSettings(ctx context.Context, a additions) error {
	for some := range slices.Chunk(a.settings, itemsPerRequest) {
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = some
		q.ValidateOnly = a.validateOnly
		err := send(ctx, r, q, func(response *kmsg.IncrementalAlterConfigsResponse) (err error) {
			for _, one := range response.Resources {
				err = cmp.Or(err, refusalError(one.ErrorCode, one.ErrorMessage))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *restoration) addUsers(ctx context.Context, a additions) error {
	for some := range slices.Chunk(a.users, itemsPerRequest) {
		reply, err := r.ask(ctx, restoring.Query{Users: some})
		if err != nil {
			return err
		}
		for i, p := range reply.Problems[:min(len(some), len(reply.Problems))] {
			if err := problemError(p); err != nil {
				return fmt.Errorf("%s: %w", some[i].Name, err)
			}
		}
	}
	return nil
}

func (r *restoration) addQuotas(ctx context.Context, a additions) error {
	for some := range slices.Chunk(a.quotas, itemsPerRequest) {
		q := kmsg.NewPtrAlterClientQuotasRequest()
		q.Entries = some
		q.UnknownTags.Set(security.CopiedTag, nil)
		q.ValidateOnly = a.validateOnly
		err := send(ctx, r, q, func(response *kmsg.AlterClientQuotasResponse) (err error) {
			for _, one := range response.Entries {
				err = cmp.Or(err, refusalError(one.ErrorCode, one.ErrorMessage))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addRules adds those of the cluster last. An earlier one of them could refuse the next request.
func (r *restoration) addRules(ctx context.Context, a additions) error {
	ofCluster := func(c kmsg.CreateACLsRequestCreation) bool { return c.ResourceType == kmsg.ACLResourceTypeCluster }
	requests := slices.Collect(slices.Chunk(slices.DeleteFunc(slices.Clone(a.rules), ofCluster), itemsPerRequest))
	if last := filter(a.rules, ofCluster); len(last) > 0 {
		requests = append(requests, last)
	}
	for _, some := range requests {
		q := kmsg.NewPtrCreateACLsRequest()
		q.Creations = some
		q.UnknownTags.Set(security.CopiedTag, nil)
		err := send(ctx, r, q, func(response *kmsg.CreateACLsResponse) (err error) {
			for _, one := range response.Results {
				err = cmp.Or(err, refusalError(one.ErrorCode, one.ErrorMessage))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
