package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/node"
)

func newConfigCheck() *cobra.Command {
	var p printer
	var wrongOnly bool
	c := &cobra.Command{
		Use: "check FILE", Short: "Check each line of a configuration file", Args: cobra.ExactArgs(1),
		Long: `Read a file as "troupe server --config FILE" does, Kafka's server.properties or YAML, and report for each line whether it is

  used     the broker applies it
  idle     the broker accepts and shows it, and it has no effect in this version
  ignored  only Kafka or a plugin has the setting, another line overrides it, or it applies to nothing
  wrong    the broker does not start with it

No broker is started. The exit code is 1 if a line is wrong.`,
		Example: "  troupe config check server.properties\n  troupe config check troupe.yaml --json",
		RunE: func(c *cobra.Command, args []string) error {
			findings, err := node.CheckFile(args[0])
			if err != nil {
				return err
			}
			wrong := slices.ContainsFunc(findings, isWrong)
			if wrongOnly {
				findings = slices.DeleteFunc(findings, func(f node.Finding) bool { return !isWrong(f) })
			}
			err = p.print(c.OutOrStdout(), findings, "LINE SETTING STATUS NOTE", func(row func(...any)) {
				for _, f := range findings {
					row(lineOf(f), f.Setting, f.Status, f.Note)
				}
			})
			if err == nil && wrong {
				err = errReported
			}
			return err
		},
	}
	p.flag(c)
	c.Flags().BoolVar(&wrongOnly, "wrong", false, "show only lines that are wrong")
	return c
}

func isWrong(f node.Finding) bool { return f.Status == node.Wrong }

// lineOf returns the line of a finding, empty if it belongs to no single line.
func lineOf(f node.Finding) string {
	if f.Line == 0 {
		return ""
	}
	return fmt.Sprint(f.Line)
}
