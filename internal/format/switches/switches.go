// Package switches has the help of commands list a flag without a value as --json, where pflag
// would write --json[=true|false].
package switches

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ListPlainly applies to the help of a command and of all commands below it.
func ListPlainly(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		Plain(c.LocalFlags())
		Plain(c.InheritedFlags())
		return usage(c)
	})
}

// Plain changes how a set lists its switches, and returns it. They are parsed as before.
func Plain(flags *pflag.FlagSet) *pflag.FlagSet {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = struct{ pflag.Value }{f.Value} // without the method IsBoolFlag
		}
	})
	return flags
}
