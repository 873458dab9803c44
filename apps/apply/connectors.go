package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/manifest"
)

func (r *reader) readConnectors(ctx context.Context) error {
	if r.Workers == nil && len(r.files.Connectors) == 0 && !r.scope.Concerns(plan.Connector) {
		return nil
	}
	if err := r.checkWorkers(ctx); err != nil {
		return err
	}
	listed, err := r.Workers.List(ctx)
	if err != nil {
		return err
	}
	all := map[string]plan.ConnectorState{}
	for _, one := range listed {
		c := plan.ConnectorState{Stored: one.Info.Config, State: one.Status.Connector.State}
		if !r.exports && r.scope.Concerns(plan.Topic) {
			c.Topics, err = r.Workers.Topics(ctx, one.Info.Name)
			c.HidesTopics = err != nil && c.Stored["topics"] == ""
		}
		if err != nil && !client.HasStatus(err, http.StatusForbidden) { // tracking is turned off
			return err
		}
		all[one.Info.Name] = c
	}
	for _, file := range r.files.Connectors {
		c := all[file.Name]
		c.Wanted = r.resolveSettings(file, c.Stored)
		hidesSecrets := slices.ContainsFunc(slices.Collect(maps.Values(c.Stored)), plan.IsHidden)
		if hidesSecrets && !maps.Equal(c.Wanted, c.Stored) {
			c.Changed, err = r.Workers.Compare(ctx, file.Name, c.Wanted)
		}
		if e, isAnswer := errors.AsType[*client.Error](err); err != nil && (!isAnswer || e.Code >= 500) {
			return err
		}
		all[file.Name] = c
	}
	r.state.Connectors = all
	return r.readDefinitions(ctx)
}

// checkWorkers keeps a variable for production from meeting the files and brokers of a test.
func (r *reader) checkWorkers(ctx context.Context) error {
	if r.Workers == nil {
		return errNoWorkers
	}
	server, err := r.Workers.Server(ctx)
	if client.HasStatus(err, http.StatusUnauthorized) {
		return fmt.Errorf("%w: log in with --connect-user", err)
	}
	if err != nil {
		return err
	}
	brokers, err := r.describe(ctx)
	if err == nil && brokers.ClusterID != nil && server.ClusterID != "" && server.ClusterID != *brokers.ClusterID {
		return fmt.Errorf("the worker belongs to the cluster %s, and the brokers to %s: check --connect and --bootstrap",
			server.ClusterID, *brokers.ClusterID)
	}
	return err
}

// readDefinitions finds the settings that are secrets by their class.
func (r *reader) readDefinitions(ctx context.Context) error {
	byClass := map[string][]client.Definition{"": nil}
	for name, c := range r.state.Connectors {
		for _, class := range slices.Compact([]string{c.Stored["connector.class"], c.Wanted["connector.class"]}) {
			if _, isKnown := byClass[class]; !isKnown {
				definitions, err := r.Workers.Definitions(ctx, strings.TrimSpace(class))
				if e, isAnswer := errors.AsType[*client.Error](err); err != nil && (!isAnswer || e.Code > 500) {
					return err
				}
				byClass[class] = definitions
			}
			c.Definitions = append(c.Definitions, byClass[class]...)
		}
		r.state.Connectors[name] = c
	}
	return nil
}

// resolveSettings reads the secrets. A variable that an export has named may be unset, and the
// stored secret then stays.
func (r *reader) resolveSettings(c manifest.Connector, stored map[string]string) map[string]string {
	all := c.Config.Values()
	all["name"] = c.Name
	for _, name := range slices.Sorted(maps.Keys(c.Config)) {
		secret := c.Config[name].Secret
		if secret == nil {
			continue
		}
		value, err := secret.Resolve(r.HasLiteralSecrets)
		if errors.Is(err, manifest.ErrNoSecret) && secret.Env == plan.Variable(c.Name, name) && stored[name] != "" {
			value, err = stored[name], nil
			r.note(secret.Place, "connector %s keeps its %s, because $%s is not set", c.Name, name, secret.Env)
		}
		if err != nil {
			r.problems = append(r.problems, problem(secret.Place, "connector %s: %v", c.Name, err))
		}
		all[name] = value
	}
	return all
}

func (w writer) putConnector(ctx context.Context, c *plan.Change) (err error) {
	step := c.Step.(plan.NewConnector)
	switch {
	case w.validates && step.Settings == nil:
	case w.validates:
		err = w.validateConnector(ctx, c, step.Settings)
	case c.Action == plan.Create:
		err = outlastRebalance(ctx, func() error {
			_, err := w.Workers.Create(ctx,
				client.Creation{Name: c.Name, Config: step.Settings, InitialState: step.State})
			return err
		})
	default:
		err = outlastRebalance(ctx, func() error { return w.updateConnector(ctx, c.Name, step) })
	}
	if err == nil {
		return nil
	}
	problems, shown := problemsOf(c, err), plan.ConnectorState{}.Hide(step.Settings)
	for name, value := range step.Settings {
		// Very short secrets are parts of words.
		isSecret := len(value) >= 4 && (c.Settings[name].Secret != nil || shown[name] != value)
		for i := 0; i < len(problems) && isSecret; i++ {
			problems[i].Message = strings.ReplaceAll(problems[i].Message, value, setting.Hidden)
		}
	}
	return problems
}

// outlastRebalance repeats a change that Java's workers refuse after the previous one.
func outlastRebalance(ctx context.Context, try func() error) error {
	for began, n := time.Now(), 1; ; n++ {
		err := try()
		if !client.HasStatus(err, http.StatusConflict) || time.Since(began) > patience || !pauses.Wait(ctx, n) {
			return err
		}
	}
}

func (w writer) validateConnector(ctx context.Context, c *plan.Change, settings map[string]string) error {
	for name, s := range c.Settings {
		if s.Secret != nil && settings[name] == "" {
			return nil // a missing secret is reported already, and no login is tried without it
		}
	}
	validation, err := w.Workers.Validate(ctx, settings)
	for _, p := range validation.Warnings {
		w.warn(c.PlaceOf(p.Setting), "%s: %s is ignored: %s", c, p.Setting, p.Message)
	}
	var all manifest.Problems
	for _, p := range validation.Problems() {
		all = append(all, problem(c.PlaceOf(p.Setting), "%s: %s: %s", c, p.Setting, p.Message))
	}
	if len(all) > 0 {
		return all
	}
	return err
}

// updateConnector halts a connector before its settings change, and resumes it afterwards.
func (w writer) updateConnector(ctx context.Context, name string, step plan.NewConnector) (err error) {
	switch step.State {
	case plan.Paused:
		err = w.Workers.Pause(ctx, name)
	case plan.Stopped:
		err = w.Workers.Stop(ctx, name)
	}
	if err == nil && step.Settings != nil {
		_, err = w.Workers.Put(ctx, name, step.Settings)
	}
	if err == nil && step.State == plan.Running {
		err = w.Workers.Resume(ctx, name)
	}
	return err
}
