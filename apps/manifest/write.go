package manifest

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Write writes a manifest in Troupe's form, sorted by name. Of a secret it writes only the source.
func Write(out io.Writer, m *Manifest) error {
	e := &emitter{}
	w := &writer{emitter: e}
	emitList(e, "topics", sortedBy(m.Topics, func(t Topic) string { return t.Name }), func(t Topic) {
		w.topic(t, "config")
	})
	emitList(e, "queues", sortedBy(m.Queues, func(q Queue) string { return q.Name }), func(q Queue) {
		w.topic(q.Topic, "topicConfig")
		w.brokerSettings("config", q.GroupConfig)
		w.boolean("paused", q.Paused)
	})
	emitList(e, "groups", sortedBy(m.Groups, func(g Group) string { return g.Name }), func(g Group) {
		w.line("name", quoteName(g.Name))
		w.brokerSettings("config", g.Config)
	})
	emitList(e, "users", sortedBy(m.Users, func(u User) string { return u.Name }), w.user)
	emitList(e, "acls", groupRules(m.ACLs), w.acl)
	emitList(e, "quotas", slices.SortedFunc(slices.Values(m.Quotas), func(a, b Quota) int {
		return cmp.Or(cmp.Compare(a.IP, b.IP), cmp.Compare(a.User, b.User), cmp.Compare(a.ClientID, b.ClientID))
	}), w.quota)
	emitList(e, "budgets", sortedBy(m.Budgets, func(b Budget) string { return b.Prefix }), w.budget)
	if m.Registry != nil && m.Registry.SchemaConfig != (SchemaConfig{}) {
		w.mapping("registry", func() { w.schemaConfig(m.Registry.SchemaConfig) })
	}
	emitList(e, "schemas", sortedBy(m.Schemas, func(s Subject) string { return s.Name }), func(s Subject) {
		w.line("subject", quoteName(s.Name))
		w.schemaConfig(s.SchemaConfig)
		emitList(e, "versions", s.Versions, w.schema)
	})
	emitList(e, "connectors", sortedBy(m.Connectors, func(c Connector) string { return c.Name }), w.connector)
	if w.err != nil {
		return w.err
	}
	_, err := io.WriteString(out, cmp.Or(e.out.String(), "topics: []\n"))
	return err
}

func sortedBy[T any](items []T, name func(T) string) []T {
	return slices.SortedFunc(slices.Values(items), func(a, b T) int { return cmp.Compare(name(a), name(b)) })
}

type writer struct {
	*emitter
	// err is set for a resource that the form cannot express.
	err error
}

func (w *writer) topic(t Topic, configKey string) {
	w.name("name", t.Name)
	w.number("partitions", int(t.Partitions))
	w.number("replicas", int(t.Replicas))
	w.brokerSettings(configKey, t.Config)
}

func (w *writer) brokerSettings(key string, s Settings) {
	if len(s) == 0 {
		return
	}
	w.mapping(key, func() {
		for _, name := range slices.Sorted(maps.Keys(s)) {
			w.line(quote(name), quoteName(s[name].Value))
		}
	})
}

func (w *writer) user(u User) {
	w.line("name", quoteName(u.Name))
	if u.Password != nil {
		w.secret("password", u.Password)
	}
	if len(u.Mechanisms) > 0 {
		w.line("mechanisms", "["+strings.Join(slices.Sorted(slices.Values(u.Mechanisms)), ", ")+"]")
	}
	if u.External {
		w.line("external", "true")
	}
}

func (w *writer) secret(key string, s *Secret) {
	end := "}"
	if s.isLiteral {
		end = ", literal: true}"
	}
	switch {
	case s.Env != "":
		w.line(key, "{env: "+quote(s.Env)+end)
	case s.File != "":
		w.line(key, "{file: "+quoteName(s.File)+end)
	case s.Name != "":
		w.line(key, "{secret: "+quote(s.Name)+", key: "+quote(s.Key)+end)
	default:
		w.err = Problem{s.Place, "Troupe's form has no references to Strimzi's config providers"}
	}
}

// groupRules returns sorted groups of rules that differ only in their operations.
func groupRules(acls []ACL) (groups [][]security.Rule) {
	compare := func(a, b security.Rule) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType),
			cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Host, b.Host),
			cmp.Compare(b.Permission, a.Permission))
	}
	sorted := slices.SortedFunc(slices.Values(acls), func(a, b ACL) int {
		return cmp.Or(compare(a.Rule, b.Rule), cmp.Compare(a.Rule.Operation, b.Rule.Operation))
	})
	for i, a := range sorted {
		if i == 0 || compare(sorted[i-1].Rule, a.Rule) != 0 {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], a.Rule)
	}
	return groups
}

func (w *writer) acl(rules []security.Rule) {
	first := rules[0]
	if user, ok := strings.CutPrefix(first.Principal, "User:"); ok && user != "" && !protocol.LooksLikeGroup(user) {
		w.name("user", user)
	} else {
		w.name("principal", first.Principal)
	}
	var operations []string
	for _, rule := range rules {
		operations = append(operations, security.WordsOf(rule).Operation)
	}
	w.line(security.WordsOf(first).Permission, "["+strings.Join(operations, ", ")+"]")
	w.aclResource(first.ResourceType, first.Name)
	if first.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		w.line("prefix", "true")
	}
	if first.Host != "*" {
		w.line("host", quoteName(first.Host))
	}
}

func (w *writer) aclResource(kind kmsg.ACLResourceType, name string) {
	switch i := int(kind - kmsg.ACLResourceTypeTopic); {
	case i < 0 || i >= len(resourceKeys):
		w.err = fmt.Errorf("an ACL has the unknown resource type %d", kind)
	case kind == kmsg.ACLResourceTypeCluster && name == clusterName:
		w.line("cluster", "true")
	case kind == kmsg.ACLResourceTypeCluster, kind == kmsg.ACLResourceTypeUser:
		w.line(resourceKeys[i], quoteExactly(name))
	default:
		w.name(resourceKeys[i], name)
	}
}

func (w *writer) quota(q Quota) {
	for _, part := range entityParts(q.Entity) {
		w.name(part.kind, part.name)
	}
	others := maps.Clone(q.Limits)
	for _, l := range security.Limits {
		if limit, isSet := q.Limits[l.Key]; isSet {
			if again, err := l.Parse(l.Format(limit)); err == nil && again == limit {
				w.name(l.Name, l.Format(limit))
				delete(others, l.Key)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(others)) {
		w.line(quote(key), strconv.FormatFloat(others[key], 'f', -1, 64))
	}
}

func (w *writer) schemaConfig(c SchemaConfig) {
	w.name("compatibility", c.Compatibility)
	w.name("policy", c.Policy)
	w.name("mode", c.Mode)
	w.boolean("normalize", c.Normalize)
}

func (w *writer) schema(s Schema) {
	w.number("version", s.Version)
	w.name("type", strings.ToLower(s.Type))
	w.text("schema", s.Text)
	emitList(w.emitter, "references", s.References, func(r Reference) {
		w.name("name", r.Name)
		w.name("subject", r.Subject)
		w.number("version", r.Version)
	})
	if len(s.Metadata) > 0 {
		w.text("metadata", string(s.Metadata))
	}
	if len(s.RuleSet) > 0 {
		w.text("ruleSet", string(s.RuleSet))
	}
}

func (w *writer) connector(c Connector) {
	w.line("name", quoteName(c.Name))
	w.name("state", strings.ToLower(c.State))
	w.mapping("config", func() {
		for _, name := range slices.Sorted(maps.Keys(c.Config)) {
			if s := c.Config[name]; s.Secret != nil {
				w.secret(quote(name), s.Secret)
			} else {
				w.text(quote(name), s.Value)
			}
		}
	})
}
