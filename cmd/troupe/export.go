package main

import (
	"cmp"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/apply"
	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// resourceFlags name the servers and the resources of apply and export.
type resourceFlags struct {
	clusterAddress
	registry       string
	workers        workerFlags
	scope, exclude []string
}

func (r *resourceFlags) attach(c *cobra.Command, verb string) *cobra.Command {
	r.clusterAddress.flag(c)
	f, login := c.Flags(), &r.workers.login
	login.password = passwordSource{flag: "--connect-password-file", variable: "TROUPE_CONNECT_PASSWORD"}
	f.StringArrayVar(&r.scope, "scope", nil, "what to "+verb+", as `[KIND:]NAME[*]`; may be repeated")
	f.StringArrayVar(&r.exclude, "exclude", nil, "what not to "+verb+", as `[KIND:]NAME[*]`; may be repeated")
	f.StringVar(&r.registry, "registry", "", "the `URL` or HOST:PORT of the schema registry; defaults to $"+
		rest.Variable+" or schema.registry.url in the client's properties")
	f.StringVar(&r.workers.url, "connect", "", "the `URL` or HOST:PORT of a worker; defaults to $"+workerVariable)
	f.StringVar(&login.user, "connect-user", "", "the `name` of the user at the worker")
	f.StringVar(&login.password.file, "connect-password-file", "",
		"the `file` with that user's password; defaults to $TROUPE_CONNECT_PASSWORD or a prompt")
	f.StringVar(&login.ca, "connect-ca", "", "CA certificate `file` for verifying the worker")
	f.StringVar(&login.cert, "connect-cert", "", "client certificate `file` for the worker")
	f.StringVar(&login.key, "connect-key", "", "private key `file`, if the key is not in that certificate file")
	return c
}

// withCluster calls do with the clients. It waits so long for a broker to answer.
func (r *resourceFlags) withCluster(c *cobra.Command, wait time.Duration, do func(apply.Cluster) error) error {
	var to apply.Cluster
	if _, err := r.configured(); err != nil {
		return err
	}
	s, _ := r.settings() // configured has checked them
	var err error
	to.Registry, err = rest.Open(rest.Config{URL: withHost(r.registry), Kafka: s.address, Properties: s.properties})
	if err != nil && !errors.Is(err, rest.ErrNoURL) {
		return usageError{err}
	}
	if cmp.Or(r.workers.url, os.Getenv(workerVariable)) != "" {
		to.Workers, err = r.workers.open(c)
		if err != nil {
			flags := strings.NewReplacer("--connect", "--connect", "--url", "--connect", "--", "--connect-")
			return usageError{errors.New(flags.Replace(err.Error()))}
		}
		defer to.Workers.Close()
	}
	began := time.Now()
	to.Kafka, err = r.dial(c.Context())
	if err != nil && wait > 0 {
		printEscaped(c.ErrOrStderr(), "waiting up to %v: %v\n", wait, err)
	}
	for err != nil && time.Since(began) < wait && delay.For(c.Context(), time.Second) {
		to.Kafka, err = r.dial(c.Context())
	}
	if err != nil {
		return err
	}
	defer to.Kafka.Close()
	return do(to)
}

func printProblems(c *cobra.Command, label string, all []manifest.Problem) {
	for _, p := range all {
		printEscaped(c.ErrOrStderr(), "%s%v\n", label, p)
	}
}

func newExport() *cobra.Command {
	var r resourceFlags
	return r.attach(&cobra.Command{
		Use: "export", Short: "Print a cluster's resources as YAML for 'troupe apply'", Args: cobra.NoArgs,
		Long: `Print topics, queues, group settings, users, ACLs, quotas, budgets, schemas and connectors as YAML.

The output has no passwords, and a connector's secrets become variables. It has no records, offsets or schema IDs, so
it is not a backup. Anything that is left out is named on the standard error.`,
		Example: `  troupe export > cluster.yaml
  troupe export --registry localhost:8081 --connect localhost:8083
  troupe export --scope 'topic:shop.*' --scope user:shop`,
		RunE: func(c *cobra.Command, _ []string) error {
			if len(r.scope) == 0 {
				r.scope = []string{"*"}
			}
			scope, err := plan.ParseScope(r.scope, r.exclude)
			if err != nil {
				return usageError{err}
			}
			return r.withCluster(c, 0, func(from apply.Cluster) error {
				m, err := apply.Export(c.Context(), from, scope)
				if err != nil {
					return err
				}
				printProblems(c, "note: ", m.Notes)
				return manifest.Write(c.OutOrStdout(), m)
			})
		},
	}, "export")
}
