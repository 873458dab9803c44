package main

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/config"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/http"
)

// Limits of a console that runs alone.
const (
	consoleConnections  = 256
	consoleSlots        = 64
	consoleReadTimeout  = 5 * time.Second
	consoleWriteTimeout = 30 * time.Second
)

const (
	aloneHostsAdvice = "This console serves other machines, other names and proxies only if the operator allows it. " +
		"Add the name in your address bar to --hosts, or use a cluster with logins and --https-cert."
	ownLoginAdvice = "This console runs with its operator's own login, so it serves that machine only. " +
		"To share it, configure single sign-on with --config, or start it without credentials."
)

// consoleFlags are the flags of the command.
type consoleFlags struct {
	cluster    clusterAddress
	listen     string
	registry   string
	nats       string
	connect    string
	connectCA  string
	hosts      []string
	cert       string
	key        string
	name       string
	readOnly   bool
	basePath   string
	configPath string
	// file is the content of configPath.
	file config.File
}

func newConsole() *cobra.Command {
	var f consoleFlags
	c := &cobra.Command{
		Use: "console", Short: "Run a standalone web console for any Kafka cluster", Args: cobra.NoArgs,
		Long: `Run a standalone web console for any Kafka cluster. Every Troupe node also has a console on its HTTP port.
It prints "ready console=URL" and answers /healthz even while the brokers are down.

There are three ways to log in:
  Kafka users      If the brokers use SASL, leave out --user. People log in with their own credentials, and their ACLs apply.
                   To serve other machines or a proxy, add --https-cert or --hosts.
  Single sign-on   With an oidc section in --config, people log in through OpenID Connect and get a role from their groups.
                   The brokers see one service user, or each person. See docs/operate/console-sso.md.
  Your own login   With --user, a token or a client certificate but no single sign-on, the console serves this machine only.`,
		Example: `  troupe console -b kafka-1:9092
  troupe console -b client.properties
  troupe console -b kafka-1:9093 --ca ca.pem --listen :9645 --https-cert console.pem
  troupe console -b kafka-1:9092 --name production --read-only --base-path /kafka
  troupe console --config console.yaml --listen :9645`,
		RunE: func(c *cobra.Command, _ []string) error { return f.run(c) },
	}
	f.cluster.flag(c)
	flags := c.Flags()
	flags.StringVar(&f.listen, "listen", "localhost:9645", "where to listen for browsers, `HOST:PORT`")
	flags.StringVar(&f.registry, "registry", "", "the `URL` of the schema registry; if it is not given, that of the client's properties")
	flags.StringVar(&f.nats, "nats", "", "the `URL` of the port for NATS clients")
	flags.StringVar(&f.connect, "connect", "", "the `URL` of a worker of troupe connect or Kafka Connect, or several with commas")
	flags.StringVar(&f.connectCA, "connect-ca", "", "the PEM `file` with the authority of the workers' certificates")
	flags.StringSliceVar(&f.hosts, "hosts", nil, "the `names` or URLs under which other machines and proxies are served, separated by commas")
	flags.StringVar(&f.cert, "https-cert", "",
		"the PEM `file` with the certificate for browsers; it is read again when it changes")
	flags.StringVar(&f.key, "https-key", "", "the PEM `file` with its private key, unless it is in the same one")
	flags.StringVar(&f.configPath, "config", "", "a YAML `file` that configures single sign-on (OIDC), roles, data masking and several clusters")
	flags.StringVar(&f.name, "name", "", "the cluster's `name`, shown on every page and confirmation")
	flags.BoolVar(&f.readOnly, "read-only", false, "refuse every change, whatever permissions the user has")
	flags.StringVar(&f.basePath, "base-path", "", "serve the console below this `path`, such as /kafka")
	return c
}

func (f *consoleFlags) run(c *cobra.Command) error {
	log := slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil))
	memory.WarnOfShortfall(log, "a console", shares.ConsoleNeeds)
	security := http.Security{Connections: consoleConnections, Audit: audit.New(log)}
	defer security.Audit.Flush()
	if err := f.readConfig(c); err != nil {
		return err
	}
	members, lendsLogin, err := f.members(c, security.Audit)
	if err != nil {
		return err
	}
	hosts, err := f.servedHosts(lendsLogin)
	if err != nil {
		return err
	}
	security.TLS, err = httpsConfig(f.cert, f.key, log)
	if err != nil {
		return err
	}
	provider, err := f.identityProvider(c)
	if err != nil {
		return err
	}
	stopped := stopOnSignal(c.Context(), c.ErrOrStderr(), nil)
	server, err := http.ListenForClients(http.ClientOptions{Name: console.Listener, Setting: "--listen", Flag: "--listen", Address: f.listen,
		Security: security, ReadTimeout: consoleReadTimeout, WriteTimeout: consoleWriteTimeout, Log: log})
	if err != nil {
		return err
	}
	server.Serve(console.NewPortal(stopped, console.Options{Hosts: hosts, Audit: security.Audit, Slots: consoleSlots, Hold: server.Hold}, members, provider))
	if lendsLogin {
		fmt.Fprintln(c.ErrOrStderr(), "troupe: the console has your own login: it serves only this machine, whose users get your rights")
	}
	fmt.Fprintf(c.OutOrStdout(), "ready console=%s\n", localURL(hosts.Own, server.Address(), f.cert != "")+f.basePath)
	<-stopped.Done()
	return server.Close()
}

// servedHosts refuses flags with which other machines would get the operator's rights.
func (f *consoleFlags) servedHosts(hasOwnLogin bool) (hosts console.Hosts, err error) {
	hosts.Own, _, err = net.SplitHostPort(f.listen)
	if err != nil {
		return hosts, usagef("--listen %s: write HOST:PORT without a scheme, as in localhost:9645", f.listen)
	}
	if err := f.applyURL(&hosts); err != nil {
		return hosts, err
	}
	hosts.Setting = "--hosts"
	hosts.Listed, err = console.ParseHosts(f.hosts)
	switch {
	case err != nil:
		return hosts, usagef("--hosts: %w", err)
	case hasOwnLogin && (len(hosts.Listed) > 0 || !callers.IsThisMachine(hosts.Own)):
		return hosts, usagef("with a login of its own the console serves this machine only: leave out --hosts and listen on localhost, " +
			"configure single sign-on with --config, or leave out users, tokens and client certificates, so that people log in as themselves")
	case hasOwnLogin:
		hosts.Advice = ownLoginAdvice
	default:
		hosts.Advice = aloneHostsAdvice
	}
	return hosts, nil
}

// applyURL completes --hosts and --base-path from the file's url, and sets the base path.
func (f *consoleFlags) applyURL(hosts *console.Hosts) (err error) {
	if public, _ := url.Parse(f.file.URL); f.file.URL != "" { // it is valid
		if f.basePath != "" && strings.Trim(f.basePath, "/") != strings.Trim(public.Path, "/") {
			return usagef("--base-path %s is not the path of url in %s: leave out the flag", f.basePath, f.configPath)
		}
		f.hosts = append(f.hosts, f.file.URL)
		f.basePath = public.Path
	}
	f.basePath, err = hosts.SetBasePath(f.basePath)
	if err != nil {
		return usagef("the base path: %w", err)
	}
	return nil
}

// httpsConfig returns the TLS of the console or the proxy; nil without a certificate.
func httpsConfig(certificate, key string, log *slog.Logger) (*tls.Config, error) {
	if certificate == "" && key != "" {
		return nil, usagef("--https-key %s needs the certificate that belongs to it: name it with --https-cert", key)
	}
	if certificate == "" {
		return nil, nil
	}
	port := renewal.Port{Flags: "--https-cert and --https-key", Certificate: certificate, Key: key, Log: log}
	config, err := port.Config()
	if err != nil {
		return nil, usageError{err}
	}
	return config, nil
}

// localURL returns the address at which this machine finds the console or the proxy.
func localURL(host, listened string, isEncrypted bool) string {
	_, port, _ := net.SplitHostPort(listened) // it is valid
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	if isEncrypted {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}
