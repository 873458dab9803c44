// Command troupe is the broker and its tools in one binary. It parses flags and calls other
// packages: the broker is package node, and the tools are ordinary Kafka clients, which work with
// any Kafka broker.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/chaos"
	"github.com/troupe-broker/troupe/apps/kafkaimage"
	"github.com/troupe-broker/troupe/internal/format/switches"
	"github.com/troupe-broker/troupe/internal/format/units"
	"github.com/troupe-broker/troupe/internal/memory"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
	// exitIncompatible is for a schema that breaks readers.
	exitIncompatible = 3
	// exitNotReady is for a standby whose copy is equal, but which has gaps.
	exitNotReady = 4
)

func main() {
	memory.SetLimit(memory.Limit()) // a node lowers it
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run executes a command line and returns the exit code.
func run(args []string, in io.Reader, out, problems io.Writer) int {
	if len(args) > 1 && args[0] == "kafka-image" { // its programs have Kafka's flags
		return runKafkaImage(kafkaimage.Program{Name: args[1], Args: args[2:], In: in, Out: out, Problems: problems})
	}
	root := newRoot()
	if isCompletionRequest(args) {
		addCompletions(root)
	}
	command, args, err := translateKafkaFlags(root, args)
	root.SetArgs(args)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(problems)
	began := false
	root.PersistentPreRun = func(*cobra.Command, []string) { began = true }
	if err == nil {
		command, err = root.ExecuteContextC(context.Background())
	}
	if err == nil {
		return exitOK
	}
	if code, ok := errors.AsType[exitWith](err); ok {
		return int(code)
	}
	var usage usageError
	if !began || errors.As(err, &usage) {
		printFailure(problems, err)
		if !began && !command.HasSubCommands() && command.ValidateArgs(command.Flags().Args()) != nil {
			fmt.Fprintf(problems, "Usage: %s\n", command.UseLine())
		}
		fmt.Fprintf(problems, "See '%s --help'.\n", command.CommandPath())
		return exitUsage
	}
	if !errors.Is(err, errReported) {
		printFailure(problems, err)
	}
	if errors.Is(err, errIncompatible) {
		return exitIncompatible
	}
	if errors.Is(err, errNotReady) {
		return exitNotReady
	}
	return exitFailed
}

func printFailure(problems io.Writer, err error) {
	printEscaped(problems, "troupe: %v\n", err)
	if hint := cmp.Or(units.Hint(err.Error()), setting.Hint(err.Error())); hint != "" {
		printEscaped(problems, "%s\n", hint)
	}
}

// usageError is an error in the command line.
type usageError struct{ error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// errReported ends a command whose errors are printed already.
var errReported = errors.New("failed")

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "troupe",
		Short: "A Kafka-compatible event streaming broker and its command-line tools",
		Example: `  troupe server
  troupe topic create orders --partitions 3
  echo hello | troupe produce orders
  troupe consume orders --from start --until-end
  troupe cluster up 3 --demo --port 19092`,
		Version:       readBuildInfo().String(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	addSection(root, "First steps", newServer(), newTopic(), newProduce(), newConsume())
	addSection(root, "Read and write records", newGroup(), newQueue(), newSchema(), newTxn(), newStreams(), newProxy())
	addSection(root, "Connect other systems", newConnect(), newTable(), newMirror())
	addSection(root, "Run a cluster", newCluster(), newNode(), newPartition(), newConfig(), newApply(), newExport(),
		newUsage())
	addSection(root, "Control access", newUser(), newACL(), newQuota(), newBudget(), newCert())
	addSection(root, "Find problems", newDoctor(), newExplain(), newConsole(), newReady(), newLog(), newMetadata(),
		chaos.Command(stopOnSignal, exitWith(chaos.ExitFinding)))
	addSection(root, "Back up and recover", newBackup(), newRestore(), newSalvage())
	kubernetes := newKubernetes()
	kubernetes.Hidden = true // only the Helm chart runs it
	const others = "Other commands"
	addSection(root, others, newBench(), newSim(), newCompletion(), newVersion(), kubernetes)
	root.SetHelpCommandGroupID(others)
	root.Flags().Bool("version", false, "print the version")
	root.SetVersionTemplate("{{.Version}}\n")
	root.SuggestionsMinimumDistance = 2
	switches.ListPlainly(root)
	return root
}

// The help lists commands in the order in which they are added.
func init() { cobra.EnableCommandSorting = false }

// addSection adds commands that the help lists under one title.
func addSection(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

// commandGroup returns a command that has only subcommands.
func commandGroup(use, short, example string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Example: example, Args: noSuchCommand, RunE: func(c *cobra.Command, _ []string) error {
		return usagef("a subcommand is missing")
	}}
	c.SuggestionsMinimumDistance = 2
	c.SetFlagErrorFunc(func(failed *cobra.Command, err error) error {
		if failed != c {
			return err
		}
		return cmp.Or(noSuchCommand(c, c.Flags().Args()), err) // the flag is a subcommand's
	})
	slices.SortFunc(commands, func(a, b *cobra.Command) int { return cmp.Compare(a.Name(), b.Name()) })
	c.AddCommand(commands...)
	return c
}

// noSuchCommand returns an error for an unknown subcommand, with similar ones.
func noSuchCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	unknown := fmt.Errorf("unknown command %q for %q", args[0], c.CommandPath())
	if likely := c.SuggestionsFor(args[0]); len(likely) > 0 {
		return fmt.Errorf("%w: is %s meant?", unknown, strings.Join(likely, " or "))
	}
	return unknown
}
