package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func newCompletion() *cobra.Command {
	var plain bool
	c := &cobra.Command{
		Use: "completion bash|zsh|fish|powershell", Short: "Generate a shell completion script", Args: cobra.ExactArgs(1),
		Long: `Generate a shell completion script. The .deb and the .rpm install it. Bash also needs the package bash-completion.

The Tab key then completes commands, flags, their values and files. It also completes the names of topics, groups, subjects,
transactions, mirrors, users and nodes, from the cluster that the flags before it or the environment name. It waits two seconds for
them, and never asks for a password. Names with shell metacharacters are left out.`,
		Example: `  source <(troupe completion bash)
  troupe completion zsh > "${fpath[1]}/_troupe"
  troupe completion fish > ~/.config/fish/completions/troupe.fish`,
		RunE: func(c *cobra.Command, args []string) error {
			root, out := c.Root(), c.OutOrStdout()
			switch shell := args[0]; {
			case shell == "bash":
				return root.GenBashCompletionV2(out, !plain)
			case shell == "fish":
				return root.GenFishCompletion(out, !plain)
			case shell == "zsh" && plain:
				return root.GenZshCompletionNoDesc(out)
			case shell == "zsh":
				return root.GenZshCompletion(out)
			case shell == "powershell" && plain:
				return root.GenPowerShellCompletion(out)
			case shell == "powershell":
				return root.GenPowerShellCompletionWithDesc(out)
			}
			return usagef("there is no script for %q: write bash, zsh, fish or powershell", args[0])
		},
	}
	c.Flags().BoolVar(&plain, "no-descriptions", false, "complete commands and flags without their descriptions")
	return c
}

// isCompletionRequest reports whether a completion script has started the program.
func isCompletionRequest(args []string) bool {
	return len(args) > 0 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd)
}

// addCompletions makes a command and its subcommands complete their arguments and flags. The
// placeholders of the help decide how, so a new command that uses the same ones needs no code.
func addCompletions(c *cobra.Command) {
	for _, sub := range c.Commands() {
		addCompletions(sub)
	}
	c.ValidArgsFunction = func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		return complete(c, argumentPlaceholder(c, args), args, typed)
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		// This fails only for a flag that has its own function.
		_ = c.RegisterFlagCompletionFunc(f.Name, func(c *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return complete(c, flagPlaceholder(c, f), nil, typed)
		})
	})
}

// argumentPlaceholder returns what the argument after args stands for.
func argumentPlaceholder(c *cobra.Command, args []string) string {
	words := strings.Fields(strings.NewReplacer("[", "", "]", "", "{", "", "}", "", " | ", " ").Replace(c.Use))[1:]
	if len(words) == 0 || len(args) >= len(words) && !strings.HasSuffix(words[len(words)-1], "...") {
		return ""
	}
	word := strings.TrimSuffix(words[min(len(args), len(words)-1)], "...")
	switch {
	case strings.HasPrefix(word, "SETTING"):
		return args[0] + " " + word
	case word != "NAME":
		return word
	case c.Name() == "create" || c.Name() == "add" || c.Name() == "failback":
		return ""
	case words[0] != "NAME" && words[0] != "NAME...":
		return strings.ToUpper(args[len(args)-1]) // as in "config describe topic NAME"
	}
	return strings.ToUpper(c.Parent().Name())
}

// flagPlaceholder returns what the value of a flag stands for.
func flagPlaceholder(c *cobra.Command, f *pflag.Flag) string {
	value, _ := pflag.UnquoteUsage(f)
	switch flag := c.Parent().Name() + " --" + f.Name; {
	case f.Name == "bootstrap" || f.Name == "html" || flag == "mirror --from":
		return "FILE"
	case c.Parent().Name() == "mirror" && (strings.HasSuffix(f.Name, "topics") || strings.HasSuffix(f.Name, "groups")):
		return "" // they name those of the source
	case f.Name == "topic" && c.Parent().Name() != "log":
		return "TOPIC"
	case f.Name == "set" && c.Parent().Name() != "connect":
		return "broker SETTING=VALUE"
	case flag == "queue --config":
		return "group SETTING=VALUE"
	case flag == "topic --config", flag == "queue --topic-config":
		return "topic SETTING=VALUE"
	case flag == "topic --unset":
		return "topic SETTING"
	case strings.HasSuffix(f.Name, "schema"):
		return "SUBJECT_OR_FILE"
	}
	if choices := flagChoices(c, f.Name); choices != "" {
		return choices
	}
	return strings.TrimSuffix(strings.ToUpper(value), "S")
}

// flagChoices returns the words that a flag takes, separated by bars.
func flagChoices(c *cobra.Command, flag string) string {
	switch parent := c.Parent().Name(); {
	case flag == "state" && parent == "group":
		return "Empty|PreparingRebalance|CompletingRebalance|Stable|Dead"
	case flag == "state" && parent == "queue":
		return recordStates
	case flag == "state" && parent == "txn":
		return "Empty|Ongoing|PrepareCommit|PrepareAbort|CompleteCommit|CompleteAbort"
	case flag == "from" && c.Name() == "consume", flag == "to" && (parent == "group" || parent == "queue"):
		return "start|end"
	}
	return map[string]string{
		"ack":           "accept|release|reject",
		"acks":          "all|1|0",
		"compatibility": "BACKWARD|BACKWARD_TRANSITIVE|FORWARD|FORWARD_TRANSITIVE|FULL|FULL_TRANSITIVE|NONE",
		"compression":   "none|gzip|snappy|lz4|zstd",
		"mechanism":     "PLAIN|SCRAM-SHA-256|SCRAM-SHA-512",
		"mode":          "READWRITE|READONLY|READONLY_OVERRIDE|IMPORT",
		"policy":        "STRICT|LENIENT",
		"type":          "avro|json|protobuf",
	}[flag]
}

// complete returns the values of a placeholder that begin with the typed text and are not in args.
func complete(c *cobra.Command, placeholder string, args []string, typed string) (words []string, directive cobra.ShellCompDirective) {
	directive = cobra.ShellCompDirectiveNoFileComp
	switch kind, form, isSetting := strings.Cut(placeholder, " SETTING"); {
	case placeholder == "DIRECTORY":
		return nil, cobra.ShellCompDirectiveFilterDirs
	case slices.Contains([]string{"SUBJECT_OR_FILE", "OLD", "NEW"}, placeholder), c.Name() == "check" && placeholder == "SUBJECT:VERSION":
		// The shell completes files if no subject matches.
		words, directive = clusterNames(c, "SUBJECT"), cobra.ShellCompDirectiveDefault
	case strings.HasSuffix(placeholder, "FILE"), strings.HasSuffix(placeholder, "PATH"):
		return nil, cobra.ShellCompDirectiveDefault
	case placeholder == "RESOURCE":
		words = []string{"topic", "group", "txn", "user", "cluster"}
	case strings.Contains(placeholder, "|"):
		words = strings.Split(placeholder, "|")
	case isSetting && form != "":
		words, directive = settingNames(kind, "="), directive|cobra.ShellCompDirectiveNoSpace
	case isSetting:
		words = settingNames(kind, "")
	default:
		kind, _, _ = strings.Cut(placeholder, ":")
		words = clusterNames(c, kind)
	}
	return slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, typed) || slices.Contains(args, w) }), directive
}
