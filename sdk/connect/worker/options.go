// Package worker runs connectors with any Kafka broker.
//
// A [Worker] shares the tasks with the others of its group, and takes its connectors from the
// group's topics. A [Foreground] runs given connectors alone. Both keep offsets in the same topic,
// so a connector can move from one to the other.
package worker

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/apps/connect/worker/transform"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// DefaultGroup is the group of workers that name none.
const DefaultGroup = "troupe-connect"

// Options configure a Worker or a Foreground.
type Options struct {
	// Client is the connection to the brokers. It must outlast the worker.
	Client     *sdk.Client
	Connectors []*connect.Connector
	// Converters, Transforms and Predicates are added to the classes of Kafka Connect.
	Converters []*connect.Class[connect.Converter]
	Transforms []*connect.Class[connect.Transform]
	Predicates []*connect.Class[connect.Predicate]

	// Group begins the names of the workers' topics and transactional IDs.
	Group string
	// Name is shown as the worker of its tasks. It is usually the address of its REST API.
	Name string
	// Defaults has key.converter and value.converter with their settings, for connectors that name
	// none.
	Defaults map[string]string
	// Directories are the directories in which connectors may use files. nil is the working
	// directory.
	Directories []string
	// SecretDirectories are further directories, which only references such as ${file:PATH:KEY} can
	// read.
	SecretDirectories []string
	// SecretVariables has patterns for the names that ${env:NAME} can read, such as "CONNECT_*".
	SecretVariables []string
	// SessionTimeout is how long the group waits for a silent worker. The default is 6 seconds,
	// which is the least that brokers usually allow.
	SessionTimeout time.Duration
	// Log is the worker's logger. nil is slog's default.
	Log *slog.Logger
	// TracerProvider, unless it is nil, gets a span for each record that it samples.
	TracerProvider trace.TracerProvider
}

// environment returns that of the tasks, without its offsets and functions. Its cluster must be
// closed.
func (o Options) environment() (*task.Environment, error) {
	if o.Client == nil {
		return nil, errors.New("a worker needs a client")
	}
	if o.Directories == nil {
		o.Directories = []string{"."}
	}
	directories, err := absolute(o.Directories)
	secrets, secretsErr := absolute(slices.Concat(o.Directories, o.SecretDirectories))
	if err := cmp.Or(err, secretsErr); err != nil {
		return nil, err
	}
	for _, c := range o.Connectors {
		if (c.OpenSource == nil) == (c.OpenSink == nil) || c.Class == "" {
			return nil, fmt.Errorf("the connector %q needs a class, and either OpenSource or OpenSink", c.Class)
		}
	}
	cluster, err := state.NewCluster(o.Client, cmp.Or(o.Group, DefaultGroup))
	if err != nil {
		return nil, err
	}
	catalog := &plan.Catalog{Connectors: o.Connectors, Converters: slices.Concat(convert.Classes(), o.Converters),
		Transforms: slices.Concat(transform.Classes(), o.Transforms), Predicates: slices.Concat(transform.Predicates(), o.Predicates),
		Defaults: o.Defaults, Directories: directories, Secrets: plan.Secrets{Directories: secrets, Variables: o.SecretVariables},
		Group: cluster.Group, OwnTopics: cluster.Topics(), Log: o.Log}
	return &task.Environment{Cluster: cluster, Catalog: catalog, Traces: o.TracerProvider, Log: cmp.Or(o.Log, slog.Default())}, nil
}

func absolute(paths []string) (all connect.Directories, err error) {
	for _, path := range paths {
		path, err := filepath.Abs(path)
		if err != nil {
			return nil, err
		}
		all = append(all, path)
	}
	return all, nil
}
