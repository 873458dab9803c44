package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/proxy"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/http"
)

// proxyTransferTimeout is how long a caller may take to send a request, or to read a response.
const proxyTransferTimeout = 30 * time.Second

// proxyFlags are the flags of the command.
type proxyFlags struct {
	cluster            clusterAddress
	listen, registry   string
	registryLogin      bool
	hosts              []string
	cert, key          string
	timeout, stopDelay time.Duration
}

func newProxy() *cobra.Command {
	var f proxyFlags
	c := &cobra.Command{
		Use: "proxy", Short: "Run a REST proxy that writes and reads records over HTTP", Args: cobra.NoArgs,
		Long: `Run a REST proxy for any Kafka cluster. It takes records in the format of Confluent's REST Proxy v2, and serves
fetches without consumer instances. It prints "ready proxy=URL", and describes its API at /openapi.json.

If the brokers use SASL, leave out --user. Callers then send their own password or token, and their ACLs apply.
By default only this machine is served. For others, set --listen and --hosts. With SASL, --https-cert can replace --hosts.`,
		Example: `  troupe proxy -b kafka-1:9092 --registry kafka-1:8081
  troupe proxy -b kafka-1:9092 --listen :8082 --hosts rest.example.com
  troupe proxy -b kafka-1:9093 --ca ca.pem --listen :8082 --https-cert proxy.pem`,
		RunE: func(c *cobra.Command, _ []string) error { return f.run(c) },
	}
	f.cluster.flag(c)
	flags := c.Flags()
	flags.StringVar(&f.listen, "listen", "localhost:8082", "where to listen for HTTP clients, `HOST:PORT`")
	flags.StringVar(&f.registry, "registry", "", "the `URL` of the schema registry; defaults to the client's properties")
	flags.BoolVar(&f.registryLogin, "registry-login", false, "send each caller's credentials to the registry, even on another host or without TLS")
	flags.StringSliceVar(&f.hosts, "hosts", nil, "the `names` under which other machines are served, separated by commas")
	flags.StringVar(&f.cert, "https-cert", "", "the PEM `file` with the proxy's certificate; it is read again when it changes")
	flags.StringVar(&f.key, "https-key", "", "the PEM `file` with its private key, unless it is in the same one")
	flags.Var(when.Flag(&f.timeout, 20*time.Second), "timeout", "how long the brokers may take to acknowledge a request's records")
	flags.Var(when.Flag(&f.stopDelay, 0), "stop-delay", "keep serving for this long after SIGTERM, while load balancers move away")
	return c
}

func (f *proxyFlags) run(c *cobra.Command) error {
	log := slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil))
	memory.WarnOfShortfall(log, "a proxy", shares.ProxyNeeds)
	security := http.Security{Connections: proxy.Connections, Audit: audit.New(log)}
	defer security.Audit.Flush()
	brokers, err := f.cluster.forCallers(callers.Config{Registry: withHost(f.registry), RegistryLogin: f.registryLogin,
		Options: proxy.KafkaOptions()})
	if err != nil {
		return err
	}
	hosts, err := f.check(brokers.HasOwnLogin)
	if err != nil {
		return usageError{err}
	}
	security.TLS, err = httpsConfig(f.cert, f.key, log)
	if err != nil {
		return err
	}
	stopped := stopOnSignal(c.Context(), c.ErrOrStderr(), nil)
	server, err := http.ListenForClients(http.ClientOptions{Name: proxy.Listener, Setting: "--listen", Flag: "--listen",
		Address: f.listen, Security: security, Log: log, ReadTimeout: proxyTransferTimeout,
		WriteTimeout: 2*proxyTransferTimeout + max(proxy.WaitMax, 2*f.timeout)})
	if err != nil {
		return err
	}
	handler, err := proxy.New(proxy.Options{Brokers: brokers, DeliveryTimeout: f.timeout, IsKnown: hosts.Admit,
		OriginOf: console.OriginOf, Hold: server.Hold, Audit: security.Audit})
	if err != nil {
		return errors.Join(usageError{err}, server.Abort())
	}
	proxy.TuneCollector()
	server.Serve(handler)
	if brokers.HasOwnLogin {
		fmt.Fprintln(c.ErrOrStderr(), "troupe: the proxy has your own login: it serves only this machine, whose users get your rights")
	}
	fmt.Fprintf(c.OutOrStdout(), "ready proxy=%s\n", localURL(hosts.Own, server.Address(), f.cert != ""))
	<-stopped.Done()
	time.Sleep(f.stopDelay)
	handler.Stop()
	return server.Close()
}

// check returns the hosts to serve. It refuses to lend the operator's rights to other machines.
func (f *proxyFlags) check(hasOwnLogin bool) (hosts console.Hosts, err error) {
	hosts.Own, _, err = net.SplitHostPort(f.listen)
	if err != nil {
		return hosts, fmt.Errorf("--listen %s: write HOST:PORT without a scheme, as in localhost:8082", f.listen)
	}
	hosts.Listed, err = console.ParseHosts(f.hosts)
	switch {
	case err != nil:
		err = fmt.Errorf("--hosts: %w", err)
	case hasOwnLogin && (len(hosts.Listed) > 0 || !callers.IsThisMachine(hosts.Own)):
		err = errors.New("with a login of its own the proxy serves this machine only: leave out --hosts and " +
			"listen on localhost, or leave out users, tokens and client certificates, so that callers log in")
	case f.timeout < time.Second || f.timeout > time.Hour:
		err = errors.New("--timeout must be between 1s and 1h")
	}
	return hosts, err
}
