package main

import "github.com/spf13/cobra"

// connectionFlags returns the connection flags that a command was given, for the commands that it
// suggests. None of them has a password.
func connectionFlags(c *cobra.Command) (flags []string) {
	for _, name := range []string{"bootstrap", "command-config", "tls", "ca", "cert", "key", "user", "mechanism",
		"password-file", "token-file", "token-url", "token-client", "token-secret-file", "token-scope"} {
		switch f := c.Flags().Lookup(name); {
		case !f.Changed:
		case name == "bootstrap":
			flags = append(flags, "-b", f.Value.String())
		case name == "tls":
			flags = append(flags, "--tls="+f.Value.String())
		default:
			flags = append(flags, "--"+name, f.Value.String())
		}
	}
	return flags
}
