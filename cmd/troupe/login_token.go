package main

import (
	"maps"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
)

// tokenFlags are the flags for a login with an OAuth token.
type tokenFlags struct {
	clientconfig.TokenLogin
	secret passwordSource
}

func (t *tokenFlags) flags(c *cobra.Command) {
	t.secret = passwordSource{flag: "--token-secret-file", variable: "TROUPE_CLIENT_SECRET"}
	f := c.Flags()
	f.StringVar(&t.File, "token-file", "", "log in with the OAuth token in this `file`")
	f.StringVar(&t.URL, "token-url", "", "log in with OAuth tokens from this endpoint `URL`, by client credentials")
	f.StringVar(&t.Client, "token-client", "", "the client `ID` for --token-url")
	f.StringVar(&t.secret.file, "token-secret-file", "", "the `file` with its secret; defaults to $TROUPE_CLIENT_SECRET")
	f.StringVar(&t.Scope, "token-scope", "", "the `scopes` to ask for at --token-url")
}

func (t *tokenFlags) isGiven() bool { return t.File+t.URL+t.Client+t.Scope+t.secret.file != "" }

// addProperties adds what the flags stand for.
func (t *tokenFlags) addProperties(c *cobra.Command, all map[string]string, user string) (err error) {
	switch {
	case !t.isGiven():
		return nil
	case user != "":
		return usagef("--user and the flags --token-* are two logins: leave out one")
	case t.File != "" && t.URL+t.Client+t.Scope+t.secret.file != "", t.File == "" && (t.URL == "" || t.Client == ""):
		return usagef("name either --token-file, or --token-url with --token-client")
	case t.File == "":
		t.Secret, err = t.secret.read(c, "secret of "+t.Client, false)
	}
	if err != nil {
		return err
	}
	properties, err := t.Properties()
	maps.Copy(all, properties)
	return asUsage(err)
}
