package connectors

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// versionField identifies the configuration from which an edit began.
const versionField = "version"

// stored is a connector's configuration at the worker.
type stored struct {
	name string
	// settings have the secrets if the worker is Java's. shown never has them.
	settings, shown map[string]string
	definitions     []client.Definition
}

// loadStored returns the connector that the address names.
func loadStored(r *web.Request) (stored, error) {
	ctx, cancel := context.WithTimeout(r.Context(), workerTimeout)
	defer cancel()
	var info client.Info
	var definitions []client.Definition
	status, err := statusOf(ctx, r)
	if err == nil {
		info, err = r.User.Connect.Info(ctx, status.Name)
	}
	if err == nil {
		definitions, err = r.User.Connect.Definitions(ctx, info.Config[classKey])
	}
	if err != nil {
		return stored{}, explain(r, err)
	}
	return stored{status.Name, info.Config, client.Hide(info.Config, definitions), definitions}, nil
}

// version leaves out secrets, which could be guessed from a hash.
func (s stored) version() string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(formatSettings(s.shown))))
}

// restoreSecrets returns settings in which the untouched placeholders have their stored values.
func (s stored) restoreSecrets(typed map[string]string) (map[string]string, error) {
	settings := maps.Clone(typed)
	for name, value := range typed {
		if !strings.Contains(value, plan.Hidden) {
			continue
		}
		// Another class may not treat the setting as a secret.
		if value != s.shown[name] || typed[classKey] != s.settings[classKey] {
			return nil, web.Invalid("%s contains %s. Enter the secret itself, or a reference to it.", name, plan.Hidden)
		}
		settings[name] = s.settings[name]
	}
	return settings, nil
}

// draft is a configuration from the form that the worker has found valid.
type draft struct {
	client.Creation
	// shown has the settings without their secrets.
	shown map[string]string
}

// readDraft parses and validates the form. current is zero for a new connector.
func readDraft(r *web.Request, current stored) (d draft, err error) {
	all, err := definition.Load([]string{"-"}, strings.NewReader(r.Lines(configField)))
	switch {
	case err != nil:
		_, cause, _ := strings.Cut(err.Error(), ": ") // after the name of the file
		return d, web.Invalid("The configuration cannot be read: %s.", cause)
	case len(all) != 1:
		return d, web.Invalid("The configuration has %d connectors. Enter one at a time.", len(all))
	case strings.TrimSpace(all[0].Settings[classKey]) == "":
		return d, web.Invalid("The configuration has no %s.", classKey)
	case current.name != "" && all[0].Name != current.name:
		return d, web.Invalid("A connector cannot be renamed. Keep the name %s, or create a new connector.", current.name)
	}
	d.Creation = client.Creation{Name: all[0].Name, InitialState: all[0].State}
	d.Config, err = current.restoreSecrets(all[0].Settings)
	if err == nil {
		err = d.validate(r)
	}
	return d, err
}

// validate asks the worker, and sets shown.
func (d *draft) validate(r *web.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), workerTimeout)
	defer cancel()
	definitions, err := r.User.Connect.Definitions(ctx, strings.TrimSpace(d.Config[classKey]))
	if err != nil {
		return explain(r, err)
	}
	d.shown = client.Hide(d.Config, definitions)
	validation, err := r.User.Connect.Validate(ctx, d.Config)
	if errors.Is(err, context.DeadlineExceeded) {
		return web.Errorf(http.StatusGatewayTimeout, "The validation took more than %s. Check that the worker can reach the systems in the "+
			"configuration, or use troupe connect create, which waits longer.", text.Duration(workerTimeout))
	}
	if err != nil {
		return d.explain(r, err)
	}
	var problems []string
	for _, p := range validation.Problems() {
		problems = append(problems, p.Setting+": "+p.Message)
	}
	if len(problems) > 0 {
		return web.InvalidWithDetail("The configuration is not valid.", secretHider(d.Config, d.shown)(strings.Join(problems, "\n")))
	}
	return nil
}

// explain words an error of the worker, which may be nil, without the draft's secrets.
func (d *draft) explain(r *web.Request, err error) error {
	if err == nil {
		return nil
	}
	err = explain(r, err)
	return web.Errorf(web.StatusOf(err), "%s", secretHider(d.Config, d.shown)(err.Error()))
}

func (d *draft) command(r *web.Request) text.Command {
	return text.Command{Name: "troupe connect create", Args: []string{"-"}, Flags: r.User.Connect.Flags, Input: formatSettings(d.shown)}
}

func planCreate(r *web.Request) (*web.Change, error) {
	d, err := readDraft(r, stored{})
	if err != nil {
		return nil, err
	}
	if _, err := r.User.Connect.Info(r.Context(), d.Name); err == nil {
		return nil, web.Errorf(http.StatusConflict, "A connector named %s already exists. Edit it, or choose another name.", d.Name)
	}
	return &web.Change{Question: "Create connector " + d.Name + "?", Lead: "The worker has validated this configuration.",
		Preview: []web.Block{settingsTable(r, d.shown)}, Commands: []text.Command{d.command(r)}, Button: "Create connector", Back: web.URL("connectors"),
		Do: changing(func(r *web.Request) (web.Done, error) {
			_, err := r.User.Connect.Create(r.Context(), d.Creation)
			// Java's worker has no status for the connector's own page yet.
			return web.Done{Message: "Connector " + d.Name + " was created.", URL: web.URL("connectors")}, d.explain(r, err)
		})}, nil
}

func planEdit(r *web.Request) (*web.Change, error) {
	current, err := loadStored(r)
	if err != nil {
		return nil, err
	}
	if r.Value(versionField) != current.version() {
		return nil, web.Errorf(http.StatusConflict, "Somebody changed this connector after you opened it. Open the editor again from the connector's page.")
	}
	d, err := readDraft(r, current)
	if err != nil {
		return nil, err
	}
	if maps.Equal(d.Config, current.settings) {
		return nil, web.Invalid("The configuration is unchanged.")
	}
	return &web.Change{Question: "Update connector " + d.Name + "?", Lead: "Its tasks restart with the new configuration.",
		Preview: []web.Block{differenceTable(r, current, d)}, Commands: []text.Command{d.command(r).With("--replace")},
		Button: "Update connector", Back: connectorURL(d.Name), Basis: formatSettings(current.settings),
		Do: changing(func(r *web.Request) (web.Done, error) {
			_, err := r.User.Connect.Put(r.Context(), d.Name, d.Config)
			return web.Done{Message: "The connector was updated.", URL: connectorURL(d.Name)}, d.explain(r, err)
		})}, nil
}

func differenceTable(r *web.Request, before stored, after draft) *web.Table {
	changed := maps.Clone(before.settings)
	maps.Copy(changed, after.Config)
	maps.DeleteFunc(changed, func(name, _ string) bool {
		old, had := before.settings[name]
		now, has := after.Config[name]
		return had == has && old == now
	})
	column := func(title string, settings map[string]string) web.Column[string] {
		return web.Column[string]{Name: title, Cell: func(name string) web.Cell {
			if value, has := settings[name]; has {
				return web.Text(value)
			}
			return web.Muted("not set")
		}}
	}
	return web.NewTable(r, "changes", slices.Sorted(maps.Keys(changed)),
		web.Column[string]{Name: "Setting", Cell: func(name string) web.Cell { return web.Name(name, "") }},
		column("Before", before.shown), column("After", after.shown)).Titled("Changes")
}
