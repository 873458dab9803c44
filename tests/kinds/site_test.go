//go:build integration

package kinds

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
)

// The super user of every cluster. All listeners need a login, and ACLs deny by default.
const (
	adminUser     = "admin"
	adminPassword = "a-password-of-the-tests"
	mechanism     = "SCRAM-SHA-256"
)

// endpoints are how clients reach a cluster.
type endpoints struct {
	// kafka, nats and registry have a HOST:PORT for each node. Any one node may be down.
	kafka, nats, registry []string
	// properties is the path of the super user's client.properties.
	properties string
	// admin is a shared client of the super user. Do not close it.
	admin *kgo.Client
}

// site is the cluster that the workloads use at the moment.
type site struct {
	// t is for logs, directories and cleanups. A workload must not fail it.
	t *testing.T
	// endpoints change only while all workloads are stopped.
	endpoints

	mu       sync.Mutex
	release  string
	setbacks []setback
	ledgers  int
}

// setback is a time whose work the cluster may have lost, as after a failover or a restore.
type setback struct {
	// from is the time up to which the cluster is complete. At to, all workloads had stopped.
	from, to time.Time
	// mirror names the mirror that failed over. It is empty after a restore.
	mirror string
}

// program returns the executable for commands and workers. It changes only while all workloads are
// stopped.
func (s *site) program() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.release
}

// mayHaveUndone reports whether a setback may have undone a request with these times of its start
// and its response. If it was a commit or an acknowledgement, the work may be delivered again.
func (s *site) mayHaveUndone(began, ended time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.setbacks, func(b setback) bool { return !ended.Before(b.from) && began.Before(b.to) })
}

// options returns the options of a client that logs in as a user.
func (e endpoints) options(user, password string) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(e.kafka...), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()),
		kgo.MetadataMinAge(250 * time.Millisecond), kgo.DisableClientMetrics(),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }),
	}
}

// client returns a new client of the super user. The caller closes it.
func (e endpoints) client(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(e.options(adminUser, adminPassword), opts...)...)
}

// createTopic creates a topic with the default replicas. settings are "name=value".
func (e endpoints) createTopic(ctx context.Context, topic string, partitions int32, settings ...string) error {
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	if r, err := kadm.NewClient(e.admin).CreateTopic(ctx, partitions, -1, configs, topic); err != nil {
		return fmt.Errorf("creating %s: %w %s", topic, err, r.ErrMessage)
	}
	return nil
}

func (e endpoints) deleteTopics(ctx context.Context, topics ...string) error {
	deleted, err := kadm.NewClient(e.admin).DeleteTopics(ctx, topics...)
	if err != nil {
		return err
	}
	return deleted.Error()
}

// troupe runs a command against the site as the super user, and returns its standard output.
func (s *site) troupe(ctx context.Context, args ...string) (string, error) {
	return runCommand(ctx, s.t, s.program(), slices.Concat(args, []string{"-b", s.properties})...)
}

// runCommand returns the standard output of a program. An error has all its output.
func runCommand(ctx context.Context, t *testing.T, program string, args ...string) (string, error) {
	var out, problems bytes.Buffer
	command := broker.Command(t, args...)
	command.Path = program
	command.Stdout = &out
	command.Stderr = &problems
	if err := command.Start(); err != nil {
		return "", err
	}
	defer context.AfterFunc(ctx, func() { command.Process.Kill() })()
	if err := command.Wait(); err != nil {
		return out.String(), fmt.Errorf("troupe %s: %w\n%s%s", strings.Join(args, " "), err, &out, &problems)
	}
	return out.String(), nil
}
