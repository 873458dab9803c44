package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/config"
	"github.com/troupe-broker/troupe/apps/console/sso"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/transport/audit"
)

// readConfig reads --config, and refuses the flags that it would override.
func (f *consoleFlags) readConfig(c *cobra.Command) error {
	if !c.Flags().Changed("config") {
		return nil
	}
	content, err := os.ReadFile(f.configPath)
	if err == nil {
		f.file, err = config.Parse(content)
	}
	if len(f.file.Clusters) > 1 && os.Getenv(rest.Variable) != "" {
		err = cmp.Or(err, fmt.Errorf("$%s would apply to every cluster: unset it, and give each cluster its registry", rest.Variable))
	}
	common := []string{"config", "listen", "hosts", "base-path", "read-only", "https-cert", "https-key"}
	c.LocalNonPersistentFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && len(f.file.Clusters) > 0 && !slices.Contains(common, flag.Name) {
			err = cmp.Or(err, fmt.Errorf("the file lists clusters, so --%s belongs in a cluster's entry", flag.Name))
		}
	})
	if err != nil {
		return usagef("--config %s: %w", f.configPath, err)
	}
	for _, warning := range f.file.Warnings() {
		fmt.Fprintln(c.ErrOrStderr(), "warning:", warning)
	}
	return nil
}

// forCluster returns the flags that an entry of the file stands for.
func (f consoleFlags) forCluster(c *cobra.Command, entry config.Cluster) *consoleFlags {
	login := loginFlags{config: entry.CommandConfig, tls: entry.TLS, ca: entry.CA, cert: entry.Cert, key: entry.Key, user: entry.User,
		mechanism: entry.Mechanism, password: passwordSource{flag: "password-file", file: entry.PasswordFile, variable: entry.PasswordEnv}}
	f.cluster = clusterAddress{bootstrap: entry.Bootstrap, login: login,
		settings: func() (clientSettings, error) { return login.settings(c, entry.Bootstrap) }}
	f.registry = entry.Registry
	f.nats = entry.NATS
	f.connect = entry.Connect
	f.connectCA = entry.ConnectCA
	return &f
}

// members returns the clusters of the file, or else that of the flags. lendsLogin is set if people
// would get the operator's credentials without logging in.
func (f *consoleFlags) members(c *cobra.Command, log *audit.Log) (all []console.Member, lendsLogin bool, err error) {
	add := func(flags *consoleFlags, entry config.Cluster) error {
		cluster, err := flags.standalone(log)
		if err == nil && f.file.PolicyOf(entry).LogsInAsPerson() {
			err = asUsage(cluster.LogInAsPerson())
		}
		if err != nil {
			return err
		}
		entry.ReadOnly = entry.ReadOnly || f.readOnly
		all = append(all, console.Member{Cluster: cluster, Name: entry.Name, Policy: f.file.PolicyOf(entry)})
		lendsLogin = lendsLogin || (cluster.HasOwnLogin() && f.file.OIDC == nil)
		return nil
	}
	for _, entry := range f.file.Clusters {
		if err := add(f.forCluster(c, entry), entry); err != nil {
			return nil, false, fmt.Errorf("cluster %s: %w", entry.Name, err)
		}
	}
	if len(all) == 0 {
		err = add(f, config.Cluster{Name: f.name})
	}
	return all, lendsLogin, err
}

// identityProvider returns nil without single sign-on. A provider that is down is no error.
func (f *consoleFlags) identityProvider(c *cobra.Command) (*sso.Provider, error) {
	if f.file.OIDC == nil {
		return nil, nil
	}
	provider, err := sso.New(*f.file.OIDC, f.file.URL)
	if err != nil {
		return nil, usageError{err}
	}
	ctx, cancel := context.WithTimeout(c.Context(), callers.CheckTimeout)
	defer cancel()
	if err := provider.Check(ctx); errors.Is(err, sso.ErrIssuer) {
		return nil, usageError{err}
	} else if err != nil {
		fmt.Fprintf(c.ErrOrStderr(), "troupe: %v; each login tries again\n", err)
	}
	return provider, nil
}
