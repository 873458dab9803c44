package main

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
)

func newConnectCreate() *cobra.Command {
	var replaces bool
	c := withWorker(&cobra.Command{
		Use: "create FILE...", Short: "Create connectors from files", Args: cobra.MinimumNArgs(1),
		Long: `Create connectors from files in JSON, YAML or properties format; - is the standard input. The worker checks the settings of each, and
tests its connection. Paths and variables in settings are resolved on the worker.`,
		Example: `  troupe connect create orders.yaml
  troupe connect create connectors/*.json --replace`,
	}, func(w workerCall, paths []string) error {
		return w.eachInFiles(paths, func(c definition.Connector) (string, error) { return w.create(c, replaces) })
	})
	c.Flags().BoolVar(&replaces, "replace", false, "update the connector if it already exists, keeping its offsets and state")
	return c
}

func (w workerCall) create(c definition.Connector, replaces bool) (result string, err error) {
	if replaces {
		_, err = w.Info(w.ctx, c.Name)
		if err == nil {
			info, err := w.Put(w.ctx, c.Name, c.Settings)
			w.warn(c.Name, info.Behavior, info.Warnings)
			return "replaced", err
		}
		if !client.HasStatus(err, http.StatusNotFound) {
			return "", err
		}
	}
	info, err := w.Create(w.ctx, client.Creation{Name: c.Name, Config: c.Settings, InitialState: c.State})
	w.warn(c.Name, info.Behavior, info.Warnings)
	if client.HasStatus(err, http.StatusConflict) && !replaces {
		err = fmt.Errorf("%w: --replace changes its settings", err)
	}
	return "created", err
}

func (w workerCall) warn(name, behavior string, warnings []client.Problem) {
	if behavior != "" {
		w.printf(w.command.ErrOrStderr(), "%s: %s\n", name, behavior)
	}
	for _, p := range warnings {
		w.printf(w.command.ErrOrStderr(), "%s: %s is ignored: %s\n", name, p.Setting, p.Message)
	}
}

func newConnectValidate() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "validate FILE...", Short: "Validate connector files and test their connections", Args: cobra.MinimumNArgs(1),
		Example: "  troupe connect validate orders.yaml",
	}, func(w workerCall, paths []string) error {
		return w.eachInFiles(paths, func(c definition.Connector) (string, error) {
			if c.Settings["connector.class"] == "" { // the request's path has the class
				missing := client.Problem{Setting: "connector.class", Message: "it is missing"}
				return "", &client.Error{Code: http.StatusBadRequest, Problems: []client.Problem{missing}}
			}
			validation, err := w.Validate(w.ctx, c.Settings)
			w.warn(c.Name, validation.Behavior, validation.Warnings)
			if problems := validation.Problems(); len(problems) > 0 {
				err = &client.Error{Code: http.StatusBadRequest, Problems: problems}
			}
			return "valid", err
		})
	})
}

// eachInFiles calls do for the connectors in files, unless a file cannot be read. It goes on after
// one that the worker refuses.
func (w workerCall) eachInFiles(paths []string, do func(definition.Connector) (result string, err error)) error {
	connectors, err := definition.Load(paths, w.command.InOrStdin())
	if err != nil {
		return err
	}
	var errs []error
	results := []connectorResult{}
	for _, c := range connectors {
		result, err := do(c)
		if err == nil {
			w.report(c.Name, result)
			results = append(results, connectorResult{Name: c.Name, Result: result})
			continue
		}
		if !isAboutConnector(err) {
			errs = append(errs, err)
			break
		}
		refusal, _ := errors.AsType[*client.Error](err)
		if len(refusal.Problems) > 0 {
			err = wrongSettings(c.Name, refusal.Problems)
		}
		errs = append(errs, fmt.Errorf("%s: %w", c.Place, err))
		results = append(results, connectorResult{Name: c.Name, Result: "refused", Problems: refusal.Problems})
	}
	return errors.Join(append(errs, w.printJSON(w.command.OutOrStdout(), results))...)
}

func wrongSettings(name string, problems []client.Problem) error {
	lines := make([]string, len(problems))
	for i, p := range problems {
		lines[i] = p.Setting + ": " + p.Message
	}
	return fmt.Errorf("connector %s:\n%s", name, strings.Join(lines, "\n"))
}
