package cli

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

type workerFlags struct {
	taskFlags
	rest      rest.Options
	advertise string
}

// Worker returns the command that runs a worker with its REST API.
func Worker(p Program) *cobra.Command {
	var w workerFlags
	c := &cobra.Command{
		Use: "worker [FILE]", Short: "Run a worker with Kafka Connect's REST API", Args: cobra.MaximumNArgs(1),
		Long: `Run a worker with Kafka Connect's REST API. Workers of one group share the tasks of its connectors, and keep settings and offsets
in the brokers. It waits for the brokers, and then prints one line to the standard output: ready url=URL pid=NUMBER.

FILE has the properties of a Java worker. Flags take precedence over it.

--tls, --ca, --cert and --user are for the brokers. The flags that begin with --rest are for the API, which needs logins or
--rest-allow-anonymous if other machines can reach it.`,
		Example: strings.ReplaceAll(`  PROGRAM worker -b localhost:9092
  PROGRAM worker --listen :8083 --rest-cert api.pem --rest-key api.key --rest-users users.txt --allow-dir data
  PROGRAM worker connect-distributed.properties --listen localhost:8083`, "PROGRAM", p.Name),
		RunE: w.run,
	}
	w.add(c, p, 0, "info")
	f := c.Flags()
	f.StringVar(&w.rest.Listen, "listen", "localhost:8083", "`HOST:PORT` of the REST API; port 0 is a free one")
	f.StringVar(&w.advertise, "advertise", "", "the `HOST:PORT` by which statuses and the ready line name this worker, if it is not that of --listen")
	f.StringArrayVar(&w.options.Directories, "allow-dir", nil,
		"a `directory` in which connectors may use files, instead of the working directory")
	f.StringSliceVar(&w.options.SecretVariables, "allow-env", []string{"CONNECT_*"}, "`patterns` of the variables that ${env:NAME} can read")
	f.StringVar(&w.rest.CertFile, "rest-cert", "", "the `file` with the certificate of the REST API, which turns on TLS")
	f.StringVar(&w.rest.KeyFile, "rest-key", "", "the `file` with that certificate's private key")
	f.StringVar(&w.rest.ClientCAFile, "rest-client-ca", "", "the `file` with the authority of the certificates that its clients must show")
	f.StringVar(&w.rest.UsersFile, "rest-users", "", "the `file` with the names and passwords of the API's users")
	f.BoolVar(&w.rest.KafkaLogins, "rest-kafka-logins", false, "let the users of the brokers log in to the API")
	f.BoolVar(&w.rest.AllowAnonymous, "rest-allow-anonymous", false, "serve other machines without a login")
	f.StringSliceVar(&w.rest.Hosts, "rest-host", nil, "further `names` under which clients without a login reach the API")
	return c
}

func (w *workerFlags) run(c *cobra.Command, args []string) error {
	var file workerFile
	if len(args) > 0 {
		if err := file.load(args[0], c.InOrStdin()); err != nil {
			return err
		}
	}
	if err := w.configure(c, &file); err != nil {
		return err
	}
	for _, note := range file.notes {
		w.options.Log.Warn("a worker property has no effect", "name", note.name, "reason", note.reason)
	}
	memory.WarnOfShortfall(w.options.Log, "a worker", shares.WorkerNeeds)
	ctx := w.program.StopOnSignal(c)
	err := w.serve(ctx, c, file.client)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// configure checks the flags, and takes from the file what they leave open.
func (w *workerFlags) configure(c *cobra.Command, file *workerFile) error {
	if !c.Flags().Changed("group") {
		w.options.Group = cmp.Or(file.group, w.options.Group)
	}
	if !c.Flags().Changed("listen") {
		w.rest.Listen = cmp.Or(file.listen, w.rest.Listen)
	}
	if _, err := strconv.ParseUint(w.rest.Listen, 10, 16); err == nil {
		w.rest.Listen = "localhost:" + w.rest.Listen
	}
	if _, _, err := net.SplitHostPort(w.rest.Listen); err != nil {
		return usagef("--listen %s: write HOST:PORT", w.rest.Listen)
	}
	for _, pattern := range w.options.SecretVariables {
		if _, err := path.Match(pattern, ""); err != nil {
			return usagef("--allow-env %s: write a name, or a pattern such as CONNECT_*", pattern)
		}
	}
	if file.isHTTPS && w.rest.CertFile == "" {
		return usagef("listeners asks for HTTPS: name the certificate with --rest-cert and --rest-key")
	}
	w.advertise = cmp.Or(w.advertise, file.advertise)
	w.defaults = append(file.defaults, w.defaults...)
	w.options.SessionTimeout = file.sessionTimeout
	if err := cmp.Or(file.checkTopics(w.options.Group), w.complete(c.ErrOrStderr())); err != nil {
		return err
	}
	return w.protectFiles()
}

// serve runs the worker until ctx ends.
func (w *workerFlags) serve(ctx context.Context, c *cobra.Command, properties map[string]string) error {
	flush, err := w.startTraces()
	if err != nil {
		return err
	}
	defer flush()
	client, err := w.dial(ctx, properties)
	if err != nil {
		return err
	}
	defer CloseClient(client)
	advertised := w.advertised()
	w.rest.Client = client
	w.rest.Version = w.program.Version()
	w.rest.Log = w.options.Log
	w.rest.Level = &w.level
	server, err := rest.Listen(ctx, w.rest)
	if err != nil {
		return err
	}
	w.options.Client = client
	w.options.Name = advertised(server.Addr())
	var member *worker.Worker
	notify := func(cause error) { w.options.Log.Info("waiting for the brokers", "err", cause) }
	err = fault.Redial(ctx, fault.StartPatience, notify, func() (err error) {
		member, err = worker.Start(ctx, w.options)
		return err
	})
	if err != nil {
		server.Close()
		return err
	}
	server.Serve(member)
	url := server.URL()
	if scheme, _, _ := strings.Cut(url, "://"); c.Flags().Changed("advertise") {
		url = scheme + "://" + w.options.Name
	}
	fmt.Fprintf(c.OutOrStdout(), "ready url=%s pid=%d\n", url, os.Getpid())
	<-ctx.Done()
	slog.Info("the worker is stopping", "cause", context.Cause(ctx))
	server.Close()
	member.Close()
	return nil
}

// advertised lets the API answer under the advertised host. It returns the function that completes
// the worker's name from the API's address.
func (w *workerFlags) advertised() func(address string) string {
	host, port, err := net.SplitHostPort(w.advertise)
	if err != nil {
		host = w.advertise
	}
	if host != "" {
		w.rest.Hosts = append(w.rest.Hosts, host)
	}
	return func(address string) string {
		ownHost, ownPort, _ := net.SplitHostPort(address)
		return net.JoinHostPort(cmp.Or(host, ownHost), cmp.Or(port, ownPort))
	}
}
