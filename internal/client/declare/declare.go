// Package declare creates a queue: a topic, a share group of the same name, and a dead-letter
// topic. It is no stable API.
//
//	read the facts ─▶ plan ─▶ have brokers validate each step ─▶ apply each step
//
// A step adds only what is missing. So a second run changes nothing, or completes the first.
package declare

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Spec is what a queue should have. A zero field stands for the default.
type Spec struct {
	Partitions int32
	Replicas   int16
	// Settings are those of the group, and TopicSettings those of the topic with the jobs.
	Settings, TopicSettings map[string]string
	DryRun                  bool
}

// Result describes a run.
type Result struct {
	Name, DeadLetterTopic string
	// Changes has a line for each step. It is empty if the queue was complete.
	Changes []string
	// Differences are the parts of the Spec that were not applied, because the queue has others.
	Differences []string
	Warnings    []string
}

// Queue creates the missing parts of a queue. A refusal wraps a *kerr.Error that is not retriable.
func Queue(ctx context.Context, kafka *kgo.Client, name string, spec Spec) (*Result, error) {
	if err := spec.check(name); err != nil {
		return nil, err
	}
	c := cluster{kafka}
	var p *plan
	// The topic decides between concurrent runs: one creates it, and the others plan again.
	err := c.repeat(ctx, func() (err error) {
		p, err = c.prepare(ctx, name, spec)
		if err == nil && !spec.DryRun && p.topic != nil {
			_, err = c.createTopic(ctx, p.topic, false)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if !spec.DryRun {
		if err := c.complete(ctx, p, false); err != nil {
			return nil, fmt.Errorf("the queue %s is incomplete until it is created again: %w", name, err)
		}
	}
	return &p.Result, nil
}

// prepare returns a plan whose steps the brokers have validated.
func (c cluster) prepare(ctx context.Context, name string, spec Spec) (*plan, error) {
	f, err := c.readFacts(ctx, name, spec)
	if err != nil {
		return nil, err
	}
	p, err := newPlan(f, spec)
	if err != nil {
		return nil, err
	}
	for _, unapplied := range p.unapplied {
		if err := c.alter(ctx, unapplied, true); err != nil && !isForbidden(err) {
			return nil, err
		}
	}
	return p, c.complete(ctx, p, true)
}

// complete applies or validates the steps after the topic. The subscription is the last, so that
// the group never exists without its settings.
func (c cluster) complete(ctx context.Context, p *plan, validates bool) error {
	if p.letters != nil {
		err := c.repeat(ctx, func() error {
			if _, err := c.createTopic(ctx, p.letters, validates); !errors.Is(err, kerr.TopicAlreadyExists) {
				return err
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	err := c.repeat(ctx, func() error { return c.alter(ctx, p.settings, validates) })
	if err != nil || !p.subscribes {
		return err
	}
	return c.repeat(ctx, func() error { return c.subscribe(ctx, p.Name, validates) })
}

// repeat outlasts elections, the creation of internal topics, and nodes that are late or down.
func (c cluster) repeat(ctx context.Context, try func() error) error {
	const patience, pause = 30 * time.Second, 100 * time.Millisecond
	for began := time.Now(); ; {
		err := try()
		if !c.mayPass(err) || time.Since(began) > patience || !delay.For(ctx, pause) {
			return err
		}
	}
}

// mayPass reports whether another try may succeed. One that cannot connect goes to another node, if
// any has ever answered.
func (c cluster) mayPass(err error) bool {
	if _, isDown := errors.AsType[*net.OpError](err); isDown {
		return len(c.kafka.DiscoveredBrokers()) > 0
	}
	return kerr.IsRetriable(err) || errors.Is(err, kerr.TopicAlreadyExists)
}

// refusal is an error code with a text of its own.
type refusal struct {
	code error
	text string
}

func refuse(code error, format string, values ...any) error {
	return &refusal{code, fmt.Sprintf(format, values...)}
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.code }
