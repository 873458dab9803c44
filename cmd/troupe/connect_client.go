package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// workerVariable is the environment variable for a worker's address, if --url is not given.
const workerVariable = "TROUPE_CONNECT"

// workerFlags name the REST API of a worker, and the login there.
type workerFlags struct {
	printer
	url   string
	login loginFlags
}

// workerCall is what a command has while it runs.
type workerCall struct {
	*client.Client
	printer
	ctx     context.Context
	command *cobra.Command
}

// withWorker completes a command that calls a worker.
func withWorker(c *cobra.Command, run func(w workerCall, args []string) error) *cobra.Command {
	w := &workerFlags{}
	w.printer.flag(c)
	f := c.Flags()
	f.StringVar(&w.url, "url", "", "the `URL` or HOST:PORT of a worker, or a comma-separated list; defaults to $"+workerVariable+
		" or localhost:8083")
	f.StringVar(&w.login.ca, "ca", "", "CA certificate `file` for verifying the worker; defaults to the system's CAs")
	w.login.identityFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		api, err := w.open(c)
		if err != nil {
			return err
		}
		defer api.Close()
		return w.explain(run(workerCall{api, w.printer, c.Context(), c}, args))
	}
	return c
}

func (w *workerFlags) open(c *cobra.Command) (_ *client.Client, err error) {
	o := client.Options{URLs: []string{withHost(cmp.Or(w.url, os.Getenv(workerVariable), client.DefaultPort))}, User: w.login.user}
	properties, err := w.login.properties(c)
	if err != nil {
		return nil, err
	}
	o.Password = properties["sasl.password"]
	if w.login.ca != "" || w.login.cert != "" {
		o.TLS, err = ssl.Client(properties)
	}
	if err != nil {
		message := err.Error()
		for name, flag := range propertyFlags {
			message = strings.ReplaceAll(message, name, flag)
		}
		return nil, usageError{errors.New(message)}
	}
	api, err := client.New(o)
	if err != nil {
		return nil, usagef("--url: %w", err)
	}
	return api, nil
}

// explain adds the remedy to an error of the connection or the login.
func (w *workerFlags) explain(err error) error {
	_, isUnverified := errors.AsType[*tls.CertificateVerificationError](err)
	failed, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case client.HasStatus(err, http.StatusUnauthorized) && w.login.user == "":
		return fmt.Errorf("%w: log in with --user", err)
	case isUnverified:
		return fmt.Errorf("%w: name the worker as its certificate does, and its authority with --ca", err)
	case ssl.IsAlert(err):
		return fmt.Errorf("%w: does the worker expect a certificate (--cert), or one from another authority?", err)
	case isNetwork && failed.Op == "dial":
		return fmt.Errorf("%w: start one with 'troupe connect worker', or name another with --url", err)
	}
	return err
}

// report prints what a command has done to a connector.
func (w workerCall) report(name, result string) {
	w.printf(w.command.OutOrStdout(), "%s: %s\n", name, result)
}

// connectorResult is the JSON of a command that changes connectors.
type connectorResult struct {
	Name   string `json:"name"`
	Result string `json:"result"`
	// Problems are the wrong settings.
	Problems []client.Problem `json:"problems,omitempty"`
}

// each changes connectors, also after one has failed. result is the word for a success.
func (w workerCall) each(names []string, result string, change func(ctx context.Context, name string) error) error {
	var errs []error
	results := []connectorResult{}
	for _, name := range names {
		err := change(w.ctx, name)
		errs = append(errs, err)
		if isAboutConnector(err) {
			continue
		}
		if err != nil {
			break
		}
		w.report(name, result)
		results = append(results, connectorResult{Name: name, Result: result})
	}
	return errors.Join(append(errs, w.printJSON(w.command.OutOrStdout(), results))...)
}

// isAboutConnector reports whether the request for another connector may succeed after an error.
func isAboutConnector(err error) bool {
	return client.HasStatus(err, http.StatusBadRequest) || client.HasStatus(err, http.StatusNotFound) ||
		client.HasStatus(err, http.StatusConflict)
}

// suggest returns a subcommand of "troupe connect" for the same worker. It leaves out an address
// with a login.
func (w workerCall) suggest(subcommand, name string, flags ...string) string {
	for _, flag := range []string{"url", "ca", "cert", "key", "user", "password-file"} {
		if f := w.command.Flags().Lookup(flag); f.Changed && flag == "url" && strings.Contains(f.Value.String(), "@") {
			flags = append(flags, "--url", strings.Join(w.URLs(), ","))
		} else if f.Changed {
			flags = append(flags, "--"+flag, f.Value.String())
		}
	}
	return text.Command{Name: "troupe connect " + subcommand, Args: []string{name}, Flags: flags}.String()
}
