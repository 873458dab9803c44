// Package takeover moves connectors from a cluster of Java's Kafka Connect to Troupe's workers,
// through the REST APIs of both. A connector never runs on both sides at once, and Java's is only
// stopped, never deleted.
//
// # When a move is complete
//
// A running connector counts as moved once its tasks have run without a failure for 2 seconds, or
// for up to 20 if no record has been committed yet.
package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// Results of a connector.
const (
	Ready   = "ready"
	Blocked = "blocked"
	Moved   = "moved"
	// AlreadyMoved is for one that an earlier takeover has moved.
	AlreadyMoved = "already moved"
	Failed       = "failed"
)

// Takeover has both clusters, and what the operator has asked for.
type Takeover struct {
	Java, Troupe *client.Client
	// Set replaces settings of every connector.
	Set map[string]string

	// otherCluster is the ID of Java's Kafka cluster, or empty if both sides use the same.
	otherCluster string
}

// Connector is the report about one connector. It shows no value of a setting.
type Connector struct {
	Name  string `json:"name"`
	Class string `json:"class"`
	Type  string `json:"type"`
	// State is the one that it has, or will have, on Troupe's workers.
	State  string `json:"state"`
	Result string `json:"result"`
	// Offsets counts the partitions in which it continues.
	Offsets     int              `json:"offsets"`
	Problems    []client.Problem `json:"problems,omitempty"`
	Warnings    []client.Problem `json:"warnings,omitempty"`
	Differences []string         `json:"differences,omitempty"`

	settings map[string]string
	// pinned describes the settings that were added or left out for Debezium's version.
	pinned []string
	// exists is set if an interrupted takeover has created it on Troupe's workers.
	exists bool
	// mayRun is set once Troupe's connector was asked to start, and hasWritten once it has records.
	mayRun, hasWritten bool
}

func (c *Connector) block(setting, message string) {
	c.Result = Blocked
	c.Problems = append(c.Problems, client.Problem{Setting: setting, Message: message})
}

// Plan reports on the connectors with these names, or on all. It changes nothing.
func (t *Takeover) Plan(ctx context.Context, names []string) ([]*Connector, error) {
	if err := t.compareClusters(ctx); err != nil {
		return nil, err
	}
	listed, listErr := t.Java.List(ctx)
	plugins, err := t.Java.Plugins(ctx, false)
	if err := errors.Join(listErr, err); err != nil {
		return nil, ofJava(err)
	}
	for _, name := range names {
		if !slices.ContainsFunc(listed, func(c client.Connector) bool { return c.Info.Name == name }) {
			return nil, fmt.Errorf("the Java cluster has no connector %q", name)
		}
	}
	all := []*Connector{}
	for _, java := range listed {
		if len(names) > 0 && !slices.Contains(names, java.Info.Name) {
			continue
		}
		c := t.describe(java, plugins)
		if err := t.examine(ctx, c); err != nil {
			return nil, fmt.Errorf("connector %s: %w", c.Name, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// JavaError is an error of a request to the Java cluster. It hides its cause from errors.As, since
// the remedies for Troupe's workers do not apply.
type JavaError struct{ Cause error }

func (e JavaError) Error() string { return "the Java cluster: " + e.Cause.Error() }

func ofJava(err error) error {
	if err == nil {
		return nil
	}
	return JavaError{err}
}

// compareClusters checks which side is which, and sets otherCluster.
func (t *Takeover) compareClusters(ctx context.Context) error {
	java, err := t.Java.Server(ctx)
	if err != nil {
		return ofJava(err)
	}
	troupe, err := t.Troupe.Server(ctx)
	if err != nil {
		return err
	}
	if strings.HasPrefix(java.Commit, client.CommitPrefix) || !strings.HasPrefix(troupe.Commit, client.CommitPrefix) {
		return errors.New("--from must name a worker of Java's Kafka Connect, and --url one of Troupe")
	}
	if java.ClusterID != troupe.ClusterID {
		t.otherCluster = cmp.Or(java.ClusterID, "unknown")
	}
	return nil
}

func (t *Takeover) describe(java client.Connector, plugins []client.Plugin) *Connector {
	c := &Connector{Name: java.Info.Name, Class: fullName(java.Info.Config["connector.class"], plugins), Type: java.Status.Type,
		State: java.Status.Connector.State, Result: Ready, settings: map[string]string{}}
	if c.State != state.Paused && c.State != state.Stopped {
		c.State = state.Running
	}
	c.checkStop(java.Info.Config)
	maps.Copy(c.settings, java.Info.Config)
	c.settings["connector.class"] = c.Class
	c.settings["behavior"] = "java"
	c.pinned = dropIgnored(c.settings, plugins)
	maps.Copy(c.settings, t.Set)
	c.pinned = append(c.pinned, pinDefaults(c.settings, debeziumVersion(plugins))...)
	c.settings["name"] = c.Name
	return c
}

// fullName returns the class that a short name stands for. Several makers have a JdbcSinkConnector.
func fullName(class string, plugins []client.Plugin) string {
	class = strings.TrimSpace(class)
	for _, p := range plugins {
		if strings.HasSuffix(p.Class, "."+class) || strings.HasSuffix(p.Class, "."+class+"Connector") {
			return p.Class
		}
	}
	return class
}

// examine completes the report about a connector.
func (t *Takeover) examine(ctx context.Context, c *Connector) error {
	if err := t.findEarlier(ctx, c); err != nil || c.Result != Ready {
		return err
	}
	offsets, err := t.Java.Offsets(ctx, c.Name)
	if client.HasStatus(err, http.StatusNotFound) || client.HasStatus(err, http.StatusMethodNotAllowed) {
		c.block("offsets", "the Java cluster does not show them: upgrade it to Kafka Connect 3.5 or newer")
	} else if err != nil {
		return ofJava(err)
	}
	_, err = t.review(ctx, c, offsets)
	return err
}

// findEarlier looks for a connector of the same name on Troupe's workers. One that may have run
// keeps its offsets, since Java's are older.
func (t *Takeover) findEarlier(ctx context.Context, c *Connector) error {
	status, err := t.Troupe.Status(ctx, c.Name)
	if client.HasStatus(err, http.StatusNotFound) {
		return nil
	}
	offsets, offsetsErr := t.Troupe.Offsets(ctx, c.Name)
	if err := errors.Join(err, offsetsErr); err != nil {
		return err
	}
	switch {
	case c.State != state.Stopped:
		c.block("name", "Troupe's workers have a connector of this name, and Java's is not stopped: delete one of them")
	case status.Connector.State == state.Stopped && len(offsets) == 0:
		c.exists = true
	default:
		c.Result = AlreadyMoved
		c.State = status.Connector.State
		c.Offsets = len(offsets)
	}
	return nil
}

// review asks Troupe's worker about a connector, and returns Java's offsets in its format.
func (t *Takeover) review(ctx context.Context, c *Connector, java []client.Offset) ([]client.Offset, error) {
	topics, areTracked, err := t.activeTopics(ctx, c)
	if err != nil {
		return nil, err
	}
	review, err := t.Troupe.ReviewTakeover(ctx, client.Takeover{Config: c.settings, Offsets: java, OtherCluster: t.otherCluster, Topics: topics})
	for _, p := range review.Problems {
		c.block(p.Setting, p.Message)
	}
	c.Warnings = review.Warnings
	c.Differences = append(review.Differences, c.pinned...)
	if !areTracked {
		c.Differences = append(c.Differences, "Java does not show its active topics, so they are not compared")
	}
	c.Offsets = len(review.Offsets)
	return review.Offsets, err
}

// activeTopics returns those that a connector has used. Java can have topic.tracking.enable=false,
// which only a source that moves to other brokers cannot do without.
func (t *Takeover) activeTopics(ctx context.Context, c *Connector) (topics []string, areTracked bool, err error) {
	topics, err = t.Java.Topics(ctx, c.Name)
	switch {
	case err == nil:
		return topics, true, nil
	case client.HasStatus(err, http.StatusForbidden) && (t.otherCluster == "" || c.Type != "source"):
		return nil, false, nil
	}
	return nil, false, ofJava(fmt.Errorf("listing the connector's topics: %w", err))
}
