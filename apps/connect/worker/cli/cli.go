package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// Program is what the commands need from the program that has them.
type Program struct {
	// Name precedes "run" and "worker" on a command line.
	Name string
	// Version and Connectors are called only when a command runs.
	Version    func() string
	Connectors func() []*connect.Connector
	// Brokers adds the flags that name the brokers to a command. patience is how long it waits for
	// them by default, and 0 is for ever.
	Brokers func(c *cobra.Command, patience time.Duration) Dial
	// Traces adds the flags for tracing to a command.
	Traces func(c *cobra.Command) StartTraces
	// StopOnSignal returns a context that ends when the command is to end in order.
	StopOnSignal func(*cobra.Command) context.Context
}

// Dial waits for the brokers and connects to them. Flags take precedence over the properties of a
// Kafka client that it is given.
type Dial func(ctx context.Context, properties map[string]string) (*sdk.Client, error)

// StartTraces returns the provider of spans, or nil for none. flush sends the last spans.
type StartTraces func(*slog.Logger) (provider trace.TracerProvider, flush func(), err error)

// UsageError is an error in the command line.
type UsageError struct{ error }

// Usage marks an error as a [UsageError].
func Usage(err error) error { return UsageError{err} }

func usagef(format string, values ...any) error { return UsageError{fmt.Errorf(format, values...)} }

// taskFlags are those of both commands.
type taskFlags struct {
	program  Program
	dial     Dial
	traces   StartTraces
	options  worker.Options
	defaults []string
	logLevel string
	level    slog.LevelVar
}

func (t *taskFlags) add(c *cobra.Command, p Program, patience time.Duration, logLevel string) {
	t.program = p
	t.dial = p.Brokers(c, patience)
	t.traces = p.Traces(c)
	f := c.Flags()
	f.StringVar(&t.options.Group, "group", worker.DefaultGroup, "the `name` of the group of workers, with which the names of its topics begin")
	f.StringArrayVar(&t.options.SecretDirectories, "secret-dir", nil, "a `directory` that only ${file:PATH} in settings can read")
	f.StringArrayVar(&t.defaults, "set", nil,
		"`NAME=VALUE` of key.converter, value.converter or one of their settings, for connectors that name none")
	f.StringVar(&t.logLevel, "log-level", logLevel, "the least `level` of the log's lines: debug, info, warn or error")
}

// complete checks the flags, and sets the options but for their client. Its log is the default.
func (t *taskFlags) complete(log io.Writer) error {
	if err := t.level.UnmarshalText([]byte(t.logLevel)); err != nil {
		return usagef("--log-level %s: write debug, info, warn or error", t.logLevel)
	}
	o := &t.options
	o.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: &t.level}))
	slog.SetDefault(o.Log)
	o.Connectors = t.program.Connectors()
	o.Defaults = map[string]string{}
	for _, pair := range t.defaults {
		name, value, isPair := strings.Cut(pair, "=")
		if !isPair || !isConverterSetting(name) {
			return usagef("--set %s: write NAME=VALUE for key.converter, value.converter or one of their settings", name)
		}
		o.Defaults[name] = value
	}
	if !isGroupName(o.Group) {
		return usagef("--group %s: write up to %d letters, digits, dots, dashes and underscores", o.Group, groupBytesMax)
	}
	if err := checkDirectories("--allow-dir", o.Directories); err != nil {
		return err
	}
	return checkDirectories("--secret-dir", o.SecretDirectories)
}

// startTraces sets the options' provider. flush must follow.
func (t *taskFlags) startTraces() (flush func(), err error) {
	t.options.TracerProvider, flush, err = t.traces(t.options.Log)
	return flush, err
}

func isConverterSetting(name string) bool {
	return strings.HasPrefix(name+".", "key.converter.") || strings.HasPrefix(name+".", "value.converter.")
}

const groupBytesMax = 200

// isGroupName reports whether the names of topics can begin with a name.
func isGroupName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
	return name != "" && len(name) <= groupBytesMax && strings.Trim(name, allowed) == ""
}

func checkDirectories(flag string, paths []string) error {
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || !info.IsDir() {
			return usagef("%s %s: there is no such directory", flag, path)
		}
	}
	return nil
}

// CloseClient does not wait for brokers that are down. Tasks have committed by then, so only
// statuses can be left.
func CloseClient(client *sdk.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = client.Shutdown(ctx)
}
