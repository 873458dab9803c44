package access

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
)

func mayChangeQuotas(r *web.Request) bool {
	rights := clusterRights(r) // none are reported to a user who may not describe the cluster
	return rights == 0 || rights&(1<<kmsg.ACLOperationAlterConfigs) != 0
}

func quotasPage(r *web.Request) (*web.Page, error) {
	page := tabbedPage("Quotas apply per node. A client that exceeds its quota is throttled.")
	quotas, err := security.ListQuotas(r.Context(), r.User.Kafka)
	if web.IsForbidden(err) {
		page.Add(web.Notice{Tone: web.Warning, Title: "The quotas cannot be read", Text: "You need DESCRIBE_CONFIGS on the cluster."})
		return page, nil
	}
	if err != nil {
		return nil, err
	}
	mayChange := mayChangeQuotas(r)
	if mayChange {
		page.Actions = []web.Link{{Text: "Add quota", URL: web.URL("set-quota"), Tone: web.Info}}
	}
	page.Add(quotasTable(r, quotas, mayChange))
	return page, nil
}

// entityText names whom a quota limits.
func entityText(e security.Entity) string {
	var parts []string
	for _, part := range [][2]string{{"user", e.User}, {"client", e.ClientID}, {"address", e.IP}} {
		if part[1] == security.Default {
			parts = append(parts, "each "+part[0])
		} else if part[1] != "" {
			parts = append(parts, part[0]+" "+part[1])
		}
	}
	return text.List(parts)
}

// limitColumns has the web.Column.Name of each kind of limit.
var limitColumns = map[string]string{"produce": "Produce", "consume": "Consume", "cpu": "Processor",
	"mutations": "Partition changes", "connections": "Connections"}

// quotasTable has a column for each kind of limit that a quota has.
func quotasTable(r *web.Request, quotas []security.Quota, mayChange bool) *web.Table {
	type column = web.Column[security.Quota]
	columns := []column{{Name: "For", Cell: func(q security.Quota) web.Cell {
		return web.Name(entityText(q.Entity), "")
	}}}
	for _, l := range security.Limits {
		if !slices.ContainsFunc(quotas, func(q security.Quota) bool { return q.Limits[l.Key] != 0 }) {
			continue
		}
		name := cmp.Or(limitColumns[l.Name], l.Name)
		columns = append(columns, column{Name: name, Label: l.Title, Numeric: true,
			Cell: func(q security.Quota) web.Cell {
				if value, set := q.Limits[l.Key]; set {
					return web.Measure(value, l.Format(value))
				}
				return web.None()
			}})
	}
	if mayChange {
		columns = append(columns, column{Cell: func(q security.Quota) web.Cell {
			entity := []string{"user", q.User, "client", q.ClientID, "ip", q.IP}
			return web.Buttons(web.Link{Text: "Change", URL: web.URL("set-quota", entity...)},
				web.Link{Text: "Remove", URL: web.URL("remove-quota", entity...), Tone: web.Bad})
		}})
	}
	table := web.NewTable(r, "quotas", quotas, columns...)
	table.Empty = "There are no quotas: no client is limited."
	return table
}

// addressedQuota returns the quota that the address names. It is empty if that names none.
func addressedQuota(r *web.Request) (security.Quota, error) {
	e := security.Entity{User: r.Value("user"), ClientID: r.Value("client"), IP: r.Value("ip")}
	if e == (security.Entity{}) {
		return security.Quota{}, nil
	}
	quotas, err := security.ListQuotas(r.Context(), r.User.Kafka)
	if err != nil {
		return security.Quota{}, err
	}
	if i := slices.IndexFunc(quotas, func(q security.Quota) bool { return q.Entity == e }); i >= 0 {
		return quotas[i], nil
	}
	return security.Quota{}, web.Errorf(http.StatusNotFound, "There is no quota for %s.", entityText(e))
}

func quotaForm(r *web.Request) (*web.Page, error) {
	q, err := addressedQuota(r)
	title, lead := "Change the quota for "+entityText(q.Entity), "An empty field removes its limit."
	var fields []web.Field
	if q.Limits == nil {
		title, lead = "Add a quota", "Name a user, a client id, both, or an address. Use * to set the default quota."
		fields = []web.Field{{Name: "for-user", Label: "User", Short: true}, {Name: "for-client", Label: "Client id", Short: true},
			{Name: "for-ip", Label: "IP address"}}
	}
	for _, l := range security.Limits {
		field := web.Field{Name: l.Name, Label: l.Title, Hint: "The " + l.Meaning + ".", Example: "no limit", Short: true}
		if value, set := q.Limits[l.Key]; set {
			field.Value = l.Format(value)
		}
		if q.Limits == nil || q.Has(l) {
			fields = append(fields, field)
		}
	}
	return formPage(title, lead, "quotas", fields...), err
}

func quotaCommand(r *web.Request, verb string, e security.Entity, args []string, limits ...string) text.Command {
	var flags []string
	for _, part := range [][]string{{"--for-user", e.User}, {"--for-client", e.ClientID}, {"--for-ip", e.IP}} {
		if part[1] != "" {
			flags = append(flags, part...)
		}
	}
	return r.Command("quota "+verb, args, append(flags, limits...)...)
}

func planQuota(r *web.Request) (*web.Change, error) {
	q, err := addressedQuota(r)
	if err != nil {
		return nil, err
	}
	if q.Limits == nil {
		q.Entity = security.Entity{User: r.Typed("for-user"), ClientID: r.Typed("for-client"), IP: r.Typed("for-ip")}
	}
	set, facts := map[string]float64{}, web.Facts{}
	var flags, removedKeys, removedNames []string
	for _, l := range security.Limits {
		if typed := r.Typed(l.Name); typed != "" {
			set[l.Key], err = l.Parse(typed)
			if err != nil {
				return nil, invalid(err)
			}
			flags = append(flags, "--"+l.Name, l.Format(set[l.Key]))
			facts.Add(l.Title, web.Text(l.Format(set[l.Key])))
		} else if old, had := q.Limits[l.Key]; had {
			removedKeys = append(removedKeys, l.Key)
			removedNames = append(removedNames, l.Name)
			facts.Add(l.Title, web.Text("no limit").WithNote("was "+l.Format(old)))
		}
	}
	if err := q.Check(set); err != nil {
		return nil, invalid(err)
	}
	if len(facts.Items) == 0 {
		return nil, web.Invalid("Set at least one limit.")
	}
	change := &web.Change{Question: "Set the quota for " + entityText(q.Entity) + "?", Button: "Set quota", Back: web.URL("quotas"),
		Lead: "The quota applies per node, including to connected clients.", Preview: []web.Block{facts}, Basis: fmt.Sprint(q.Limits),
		Do: func(r *web.Request) (web.Done, error) {
			return web.Done{Message: "The quota is set.", URL: web.URL("quotas")},
				security.AlterQuota(r.Context(), r.User.Kafka, q.Entity, set, removedKeys)
		}}
	if len(set) > 0 {
		change.Commands = append(change.Commands, quotaCommand(r, "set", q.Entity, nil, flags...))
	}
	if len(removedNames) > 0 {
		change.Commands = append(change.Commands, quotaCommand(r, "unset", q.Entity, removedNames))
	}
	return change, nil
}

func planRemoveQuota(r *web.Request) (*web.Change, error) {
	q, err := addressedQuota(r)
	if err == nil && q.Limits == nil {
		err = web.Invalid("The URL does not specify a quota.")
	}
	return &web.Change{Question: "Remove the quota for " + entityText(q.Entity) + "?", Button: "Remove quota", Destroys: true,
		Lead: "A more general quota applies then, if there is one.", Back: web.URL("quotas"), Basis: fmt.Sprint(q.Limits),
		Preview:  []web.Block{quotasTable(r, []security.Quota{q}, false)},
		Commands: []text.Command{quotaCommand(r, "unset", q.Entity, nil)},
		Do: func(r *web.Request) (web.Done, error) {
			return web.Done{Message: "The quota is removed.", URL: web.URL("quotas")},
				security.AlterQuota(r.Context(), r.User.Kafka, q.Entity, nil, slices.Collect(maps.Keys(q.Limits)))
		}}, err
}
