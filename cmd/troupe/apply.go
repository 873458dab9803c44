package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/troupe-broker/troupe/apps/apply"
	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
)

// exitDrift is the exit code of --exit-code for a cluster that differs from the files.
const exitDrift = 4

type applyFlags struct {
	resourceFlags
	printer
	options                      apply.Options
	paths, clusters, ignored     []string
	dryRun, exitCode, prune, yes bool
	check                        bool
}

// applyResult is the JSON of the command, also after an error.
type applyResult struct {
	DryRun   bool           `json:"dry_run"`
	Drift    bool           `json:"drift"`
	Changes  []*plan.Change `json:"changes"`
	Warnings []applyMessage `json:"warnings"`
	Errors   []applyMessage `json:"errors"`
}

type applyMessage struct {
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`
	Message string `json:"message"`
}

func applyMessages(problems manifest.Problems) []applyMessage {
	all := []applyMessage{}
	for _, p := range problems {
		all = append(all, applyMessage{p.Place.File, p.Place.Line, p.Message})
	}
	return all
}

func newApply() *cobra.Command {
	var a applyFlags
	c := a.attach(&cobra.Command{
		Use: "apply -f FILE_OR_FOLDER", Short: "Make a cluster match YAML files", RunE: a.run,
		Long: `Make topics, queues, users, ACLs, quotas, budgets, schemas and connectors match YAML files. The files
have the form that 'troupe export' prints, or are Strimzi's KafkaTopic, KafkaUser and KafkaConnector resources.

All files are checked before the first change. A second run changes nothing, and an interrupted one can be repeated.
A setting that you remove from a file returns to its default. A resource that you remove is deleted only with --prune,
within --scope. The kinds of a scope are topic, queue, group, user, acl, quota, budget, schema and connector.`,
		Example: `  troupe apply -f topics.yaml --dry-run
  troupe apply -f kafka/ --check
  troupe apply -f kafka/ --registry localhost:8081 --connect localhost:8083
  troupe apply -f kafka/ --exit-code
  troupe apply -f shop/ --prune --scope 'topic:shop.*' --yes`,
	}, "prune")
	a.printer.flag(c)
	f := c.Flags()
	f.StringArrayVarP(&a.paths, "file", "f", nil, "a `file` or folder; - is the standard input; may be repeated")
	f.StringArrayVar(&a.ignored, "ignore", nil, "a `pattern` of files or folders without resources; may be repeated")
	f.BoolVar(&a.check, "check", false, "only validate the files, without a cluster and without secrets")
	f.BoolVar(&a.options.HasLiteralSecrets, "literal-secrets", false,
		"accept secrets that look like placeholders or ciphertext")
	f.BoolVar(&a.dryRun, "dry-run", false, "validate and show the difference, and change nothing")
	f.BoolVar(&a.exitCode, "exit-code", false, "like --dry-run, and exit with 4 if there is a difference")
	f.BoolVar(&a.prune, "prune", false, "delete the resources in --scope that the files lack")
	f.BoolVar(&a.yes, "yes", false, "allow changes that delete records, or open a resource to everyone")
	f.BoolVar(&a.options.ResetsPasswords, "reset-passwords", false, "also set the secrets that cannot be compared")
	f.StringVar(&a.options.SecretsDir, "secrets-dir", "",
		"a `folder` with secrets as NAME/KEY; missing passwords of new users are generated into it")
	f.StringArrayVar(&a.clusters, "strimzi-cluster", nil,
		"take only Strimzi's resources with this `label` strimzi.io/cluster; may be repeated")
	f.Var(when.Flag(&a.options.Wait, 0), "wait", "how long to wait for each of brokers, registry and workers to start")
	return c
}

// run takes arguments as further files, since a shell expands -f *.yaml to them.
func (a *applyFlags) run(c *cobra.Command, args []string) (err error) {
	a.options.Prune, err = plan.ParseScope(a.scope, a.exclude)
	switch {
	case err != nil:
		return usageError{err}
	case len(a.paths) == 0:
		return usagef("name a file or folder with -f")
	case a.check && a.exitCode:
		return usagef("--check asks no cluster, so it finds no drift: leave out --check or --exit-code")
	case a.prune && len(a.scope) == 0:
		return usagef("--prune needs a scope, such as --scope 'topic:shop.*'")
	case !a.prune && len(a.scope) > 0:
		return usagef("--scope limits only --prune, which is not given: all files are always applied")
	}
	a.dryRun = a.dryRun || a.exitCode || a.check
	a.options.DetectsDrift = a.exitCode
	a.options.Status = func(line string) { a.printf(c.ErrOrStderr(), "%s\n", line) }
	made := &plan.Plan{}
	files, err := manifest.Read(append(a.paths, args...), manifest.Options{Stdin: c.InOrStdin(),
		Clusters: a.clusters, SecretsDir: a.options.SecretsDir, Ignored: a.ignored})
	if err == nil && a.check {
		made, err = apply.Check(files, a.options)
		printProblems(c, "warning: ", made.Warnings)
	} else if err == nil {
		err = a.withCluster(c, a.options.Wait, func(to apply.Cluster) error {
			run, err := apply.Prepare(c.Context(), to, files, a.options)
			if err != nil {
				return err
			}
			made = run.Plan
			return a.execute(c, run)
		})
	}
	return a.finish(c, made, err)
}

func (a *applyFlags) execute(c *cobra.Command, run *apply.Run) error {
	for _, change := range run.Changes {
		a.printChange(c.OutOrStdout(), change)
	}
	printProblems(c, "warning: ", run.Warnings)
	if run.UndeleteHint != "" {
		a.printf(c.ErrOrStderr(), "%s\n", run.UndeleteHint)
	}
	if a.dryRun {
		return nil
	}
	if run.Harm() != "" && !a.yes && (!a.isAttended(c) || !confirmed(c, "Make these changes?")) {
		return fmt.Errorf("nothing is changed, because %s: add --yes to allow that", run.Harm())
	}
	if run.Harm() == "" && run.MovesKeys && !a.yes && a.isAttended(c) && !confirmed(c, "Make these changes?") {
		return errors.New("nothing is changed")
	}
	shown, last := len(run.Warnings), time.Now()
	err := run.Execute(c.Context(), func(done int) {
		if time.Since(last) > 2*time.Second {
			last = time.Now()
			a.printf(c.ErrOrStderr(), "%d of %d changes are done\n", done, len(run.Changes))
		}
	})
	printProblems(c, "warning: ", run.Warnings[shown:])
	return err
}

// isAttended reports whether a person has seen the plan, and can answer.
func (a *applyFlags) isAttended(c *cobra.Command) bool {
	for _, stream := range []any{c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr()} {
		if file, ok := stream.(*os.File); !ok || !term.IsTerminal(int(file.Fd())) {
			return false
		}
	}
	return !a.json
}

func (a *applyFlags) printChange(out io.Writer, c *plan.Change) {
	signs := map[plan.Action]string{plan.Create: "+", plan.Update: "~", plan.Delete: "-"}
	a.printf(out, "%s %s\n", signs[c.Action], c.String())
	for _, d := range c.Details {
		a.printf(out, "    %s\n", d.String())
	}
	if c.Loss != "" {
		a.printf(out, "    ! %s\n", c.Loss)
	}
}

func (a *applyFlags) finish(c *cobra.Command, p *plan.Plan, err error) error {
	problems, isPlaced := errors.AsType[manifest.Problems](err)
	out, counts := c.OutOrStdout(), []any{p.Count(plan.Create), p.Count(plan.Update), p.Count(plan.Delete)}
	switch {
	case isPlaced && len(p.Changes) == 0:
		printProblems(c, "", problems)
		err = fmt.Errorf("%s: nothing is changed", text.Plural(len(problems), "error"))
	case isPlaced:
	case err != nil:
		problems = manifest.Problems{{Message: err.Error()}}
	case a.check:
		a.printf(out, "The files are valid. No cluster was asked, and no secret was read.\n")
	case len(p.Changes) == 0:
		a.printf(out, "Nothing to change.\n")
	case a.dryRun:
		a.printf(out, "%d to create, %d to update, %d to delete. This was a dry run: nothing is changed.\n", counts...)
	default:
		a.printf(out, "%d created, %d updated, %d deleted.\n", counts...)
	}
	if err == nil && p.Remaining > 0 {
		a.printf(c.ErrOrStderr(), "The warnings name %s from the files that this command does not remove.\n",
			text.Plural(p.Remaining, "difference"))
	}
	if err == nil && a.exitCode && p.HasDrift() {
		err = exitWith(exitDrift)
	}
	result := applyResult{a.dryRun, p.HasDrift(), append([]*plan.Change{}, p.Changes...),
		applyMessages(p.Warnings), applyMessages(problems)}
	if failure := a.printJSON(out, result); failure != nil {
		return failure
	}
	return err
}
