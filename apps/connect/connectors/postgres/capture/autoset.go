package capture

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const autosetSetting = "replica.identity.autoset.values"

// identityRule is an entry of that setting.
type identityRule struct {
	tables pattern.List
	// kind is DEFAULT, FULL, NOTHING or INDEX. Its first letter is that of pg_class.relreplident.
	kind, index string
}

func parseIdentityRules(c connect.Config) (rules []identityRule, errs []error) {
	for _, entry := range c.List(autosetSetting) {
		names, identity, _ := strings.Cut(entry, ":")
		kind, index, _ := strings.Cut(strings.TrimSpace(identity), " ")
		tables, err := pattern.Compile(names)
		rule := identityRule{tables, strings.ToUpper(kind), core.Unquote(index)}
		if err != nil || !slices.Contains([]string{"DEFAULT", "FULL", "NOTHING", "INDEX"}, rule.kind) || (rule.kind == "INDEX") != (rule.index != "") {
			return nil, []error{connect.Invalid(autosetSetting, "write SCHEMA.TABLE:FULL, or DEFAULT, NOTHING or INDEX NAME, with commas between tables")}
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// setIdentities gives each wanted table the replica identity of its first rule.
func (d *database) setIdentities(ctx context.Context, p *publication, r recall) error {
	if d.identities == nil {
		return nil
	}
	catalog, err := d.readCatalog(ctx, p.name)
	if err != nil {
		return err
	}
	for _, t := range d.choose(d.listTables(catalog, p, r)) {
		if rule := d.identityRuleOf(t.catalogTable); rule != nil {
			if err := d.setIdentity(ctx, t, *rule); err != nil {
				return fmt.Errorf("%s cannot be applied to %s: %w", autosetSetting, t, err)
			}
		}
	}
	return nil
}

// identityRuleOf returns the first rule that matches a table, or nil.
func (o *options) identityRuleOf(t *catalogTable) *identityRule {
	if at := slices.IndexFunc(o.identities, func(r identityRule) bool { return r.tables.Match(t.String()) }); at >= 0 {
		return &o.identities[at]
	}
	return nil
}

func (d *database) setIdentity(ctx context.Context, t *listed, rule identityRule) error {
	var isSet bool
	err := d.scan(ctx, `SELECT relreplident::text = $2 AND ($3 = '' OR EXISTS (SELECT FROM pg_index JOIN pg_class i ON i.oid = indexrelid
		WHERE indrelid = $1 AND indisreplident AND i.relname::text = $3)) FROM pg_class WHERE oid = $1`,
		[]any{t.OID, strings.ToLower(rule.kind[:1]), rule.index}, &isSet)
	if err != nil || isSet {
		return err
	}
	identity := rule.kind
	if rule.index != "" {
		identity = "USING INDEX " + quote(rule.index)
	}
	table := t.quoted()
	alter := "ALTER TABLE " + table + " REPLICA IDENTITY " + identity
	if rule.kind != "FULL" { // the connector then moves a table without an identity to the twin
		return d.exec(ctx, "SET LOCAL lock_timeout = '2s'; SET LOCAL "+askedIdentitySetting+" = on;"+alter)
	}
	err = d.exec(ctx, "BEGIN; SET LOCAL lock_timeout = '2s'; LOCK ONLY "+table)
	if err == nil {
		err = d.alterHarmlessly(ctx, table, alter)
	}
	if err != nil {
		return cmp.Or(err, d.exec(ctx, "ROLLBACK"))
	}
	return d.exec(ctx, "COMMIT")
}
