package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/docs"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// Exit codes of doctor for its worst finding.
const (
	exitNotice   = 3
	exitWarning  = 4
	exitCritical = 5
)

func newDoctor() *cobra.Command {
	var b clientFlags
	var runbook string
	command := b.attach(&cobra.Command{
		Use: "doctor", Short: "Check a cluster's health and suggest fixes", Args: cobra.NoArgs,
		Long: `Check nodes, partitions, disks, certificates, ports, groups, transactions, the object store and backups. It changes nothing.

Findings are sorted by severity, each with its evidence and the command or step that fixes it. Checks that could not run are listed
at the end. docs/operate/doctor-reference.md has the thresholds.

The exit code is 0 if there are no findings. Otherwise it reflects the worst one: 3 for a notice, 4 for a warning, 5 if it is critical. A
cluster that does not answer is critical. An authentication failure exits with 1, and a usage error with 2.
Advice on features that the cluster does not use is no finding.`,
		Example: `  troupe doctor
  troupe doctor --runbook disk-full
  troupe doctor --json | jq -r '.findings[].kind'`,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("runbook") {
				return printRunbook(c.OutOrStdout(), runbook)
			}
			client, err := b.newClient()
			if err != nil {
				return err
			}
			defer client.Close()
			d := admin.NewClient(client).Diagnose(c.Context(), admin.DiagnoseOptions{Flags: connectionFlags(c)})
			if errors.Is(d.Err, level.ErrTooOld) {
				return d.Err
			}
			if d.Err != nil && d.Findings[0].Kind == admin.FindingNoBroker {
				remedy, certain := refusalRemedy(client, d.Err)
				if certain {
					return fmt.Errorf("%s (%w)", remedy, d.Err)
				}
				if remedy != "" {
					d.Findings[0].Remedy = strings.ToUpper(remedy[:1]) + remedy[1:]
				}
			}
			if !b.json {
				drawDiagnosis(c.OutOrStdout(), d, painter(isTerminal(c.OutOrStdout())))
			}
			if err := b.printJSON(c.OutOrStdout(), d); err != nil || len(d.Findings) == 0 {
				return err
			}
			return exitWith(lookOf(d.Severity()).exit)
		},
	})
	command.Flags().StringVar(&runbook, "runbook", "",
		"print the runbook with this `name`, or for this kind of finding; needs no cluster")
	return command
}

// printRunbook prints the runbook with a name, or that for a kind of finding.
func printRunbook(out io.Writer, name string) error {
	book := cmp.Or(docs.FindRunbook(name), docs.FindRunbook(admin.FindingKind(name).Runbook()))
	if book == nil {
		var names []string
		for _, other := range docs.Runbooks() {
			names = append(names, other.Name)
		}
		return usagef("there is no runbook %q: choose one of %s", name, strings.Join(names, ", "))
	}
	_, err := fmt.Fprintf(out, "%s\n\n%s\n", book.Title, strings.Join(book.Paragraphs, "\n\n"))
	return err
}

// severityLook is how the command shows a severity.
type severityLook struct {
	colour string
	exit   int
}

func lookOf(s admin.Severity) severityLook {
	switch s {
	case admin.SeverityCritical:
		return severityLook{"1;" + red, exitCritical}
	case admin.SeverityWarning:
		return severityLook{"1;33", exitWarning}
	}
	return severityLook{"1;36", exitNotice}
}

// drawDiagnosis prints a paragraph for each finding and each piece of advice.
func drawDiagnosis(out io.Writer, d admin.Diagnosis, colour painter) {
	for _, f := range d.Findings {
		drawFinding(out, string(f.Severity), f, colour)
	}
	for _, f := range d.Advice {
		drawFinding(out, "advice", f, colour)
	}
	for _, s := range d.NotChecked {
		fmt.Fprintf(out, "not checked: %s: %s\n", s.Check, s.Reason)
	}
	switch {
	case len(d.Findings) > 0:
		fmt.Fprintln(out, text.Plural(len(d.Findings), "finding")+".")
	case len(d.NotChecked) > 0:
		fmt.Fprintln(out, "No findings in what was checked.")
	default:
		fmt.Fprintln(out, colour.paint("No findings.", green))
	}
}

// drawFinding gives each command a line of its own, so that it can be copied.
func drawFinding(out io.Writer, label string, f admin.Finding, colour painter) {
	fmt.Fprintf(out, "%s %s [%s]\n", colour.paint(label+":", lookOf(f.Severity).colour),
		colour.paint(f.Summary, bold), f.Kind)
	for _, line := range f.Evidence {
		fmt.Fprintln(out, "  - "+line)
	}
	fmt.Fprintln(out, "  "+f.Remedy)
	for _, line := range f.Commands {
		fmt.Fprintln(out, "    "+colour.paint(line, green))
	}
	if book := docs.FindRunbook(f.Runbook); book != nil {
		fmt.Fprintf(out, "  Runbook: 'troupe doctor --runbook %s', or %s\n", book.Name, f.Runbook)
	}
	fmt.Fprintln(out)
}

// exitWith ends a command that has printed its result, with an exit code.
type exitWith int

func (code exitWith) Error() string { return fmt.Sprintf("exit code %d", int(code)) }
