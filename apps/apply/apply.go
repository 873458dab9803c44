// Package apply makes a cluster match a manifest, and exports a cluster as one.
//
//	read the state ─▶ plan ─▶ validate each phase ─▶ measure losses ─▶ execute ─▶ read again
//
// It stores nothing of its own. Each run begins from the cluster's state, so any can be repeated.
//
// A run changes schemas first, then budgets, topics, queues, quotas, ACLs, users and connectors.
// Deletions follow, and the caller's own password comes last.
//
// Validation has limits. With a certificate or a token, the check against locking oneself out knows
// only the users whom an ACL allows to alter the cluster. Permissions in the registry are checked
// only when a schema is written. A new subject whose versions are numbered, as in an export, is
// registered even if they are incompatible with each other. The run warns of that.
//
// Passwords are compared by logging in, so a changed one shows as a failed login in the audit log.
package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// patience is how long an election, a loading coordinator or a quota may delay a request.
const patience = 30 * time.Second

var pauses = delay.Backoff{Min: 20 * time.Millisecond, Max: time.Second}

// Cluster has the clients. Registry and Workers may be nil.
type Cluster struct {
	Kafka    *kgo.Client
	Registry *rest.Client
	Workers  *client.Client
}

// Options are those of [Prepare].
type Options struct {
	plan.Options
	// SecretsDir has NAME/password for the users whose files name no source.
	SecretsDir string
	// Wait is how long a server may be unreachable before the first change.
	Wait time.Duration
	// DetectsDrift refuses files with unread input, as pruning does.
	DetectsDrift bool
	// HasLiteralSecrets accepts secrets that look like placeholders.
	HasLiteralSecrets bool
	// Status gets the progress of a long change. It may be nil.
	Status func(line string)
}

// Run is a validated plan.
type Run struct {
	*plan.Plan
	// UndeleteHint explains how to get pruned topics back; empty if that is not known to work.
	UndeleteHint string
	reader       *reader
	// MovesKeys is set if new partitions can harm something. A person is asked, and a script warned.
	MovesKeys bool
}

// Prepare plans and validates, and changes nothing. Faults of the files are [manifest.Problems].
func Prepare(ctx context.Context, c Cluster, files *manifest.Manifest, o Options) (*Run, error) {
	if unread := o.refuseUnread(files); unread != nil {
		return nil, unread
	}
	if !o.Prune.IsEmpty() && len(plan.KindsIn(files)) == 0 {
		return nil, errors.New("the files have no resources, so --prune would delete the whole scope: check the path")
	}
	r := &reader{Cluster: c, Options: o, files: files, scope: o.Prune.For(files)}
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	if r.lacksRemovedSettings(ctx) {
		r.notes = append(r.notes, dropRemovedSettings(files)...)
	}
	made, err := r.makePlan(ctx)
	if err != nil {
		return nil, err
	}
	run := &Run{Plan: made, UndeleteHint: r.undeleteHint(ctx, made), reader: r}
	run.Warnings = slices.Concat(files.Notes, files.Unread, r.notes, run.Warnings)
	run.Problems = append(run.Problems, r.problems...)
	w := writer{Cluster: c, validates: true, warn: run.Warn}
	altered := alteredSettings(run.Plan)
	for _, changes := range run.Phases() {
		err := w.send(ctx, changes, func(change *plan.Change, err error) bool {
			liftsGrowth := change.Phase == plan.AddPartitions && setting.LiftsGrowthRefusal(altered[change.Name], err)
			if !liftsGrowth && !run.MayLiftRefusal(change, err) {
				run.Problems = append(run.Problems, problemsOf(change, err)...)
			}
			return true
		})
		if err != nil {
			return nil, fmt.Errorf("nothing is changed, because the %ss cannot be validated: %w",
				changes[0].Kind, withCause(err))
		}
	}
	if len(run.Problems) > 0 {
		return nil, byPlace(run.Problems)
	}
	movesKeys, err := warnOfGrowth(ctx, c.Kafka, run.Plan)
	if err != nil {
		return nil, err
	}
	run.MovesKeys = movesKeys
	warnOfDeleted(ctx, c.Kafka, run.Plan)
	return run, withCause(measureLosses(ctx, c.Kafka, run.Plan))
}

// withCause explains a request that the brokers have not answered.
func withCause(err error) error {
	_, isHTTP := errors.AsType[*url.Error](err)
	_, isDown := errors.AsType[*net.OpError](err)
	isDown = isDown || fault.IsOneOf(err, io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded,
		kerr.RequestTimedOut, kerr.NotController)
	if _, isRegistry := errors.AsType[*rest.AccessError](err); !isDown || isHTTP || isRegistry {
		return err
	}
	return fmt.Errorf("the cluster has not answered (%w). Nodes may be down, or the controllers may have no quorum: "+
		"run 'troupe doctor'", err)
}

// problemsOf gives an error its place.
func problemsOf(c *plan.Change, err error) manifest.Problems {
	if all, placed := errors.AsType[manifest.Problems](err); placed || err == nil {
		return all
	}
	at := c.PlaceOf(err.Error())
	if step, isTopic := c.Step.(plan.NewTopic); isTopic && errors.Is(err, kerr.InvalidReplicationFactor) {
		at = cmp.Or(step.ReplicasPlace, at)
	}
	return manifest.Problems{problem(at, "%s: %v", c, withCause(err))}
}

// Harm returns what the run does that needs the user's consent; empty if there is nothing.
func (r *Run) Harm() string {
	var all []string
	for _, c := range r.Changes {
		if c.Loss != "" && c.Kind == plan.ACL {
			all = append(all, "access would widen")
		} else if c.Loss != "" && c.Phase == plan.RemoveReplicas {
			all = append(all, "replicas would be deleted")
		} else if c.Loss != "" {
			all = append(all, "records would be deleted")
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " and ")
}

// Execute makes the changes, and stops at the first that fails. It can add warnings.
func (r *Run) Execute(ctx context.Context, progress func(done int)) error {
	if err := generatePasswords(r.Changes); err != nil {
		return err
	}
	w, done := writer{Cluster: r.reader.Cluster, warn: r.Warn, status: r.reader.Status}, 0
	phases := r.Phases()
	for i, changes := range phases {
		var failures manifest.Problems
		err := w.send(ctx, changes, func(c *plan.Change, err error) bool {
			failures = append(failures, problemsOf(c, err)...)
			if err == nil {
				c.Done = true
				done++
				progress(done)
			}
			return err == nil
		})
		if len(failures) > 0 {
			err = failures
		} else if err != nil {
			err = fmt.Errorf("%s %ss: %w", changes[0].Action, changes[0].Kind, withCause(err))
		}
		if err != nil {
			return fmt.Errorf("stopped after %d of %d changes; run the command again to continue:\n%w",
				done, len(r.Changes), err)
		}
		isLastLogin := i == len(phases)-1 || phases[i+1][0].Phase == plan.SetOwnPassword
		if isLastLogin && changes[0].Phase != plan.SetOwnPassword {
			r.awaitChanges(ctx)
		}
	}
	return nil
}

// Export reads what a scope covers. The manifest's notes name the parts that it lacks.
func Export(ctx context.Context, c Cluster, scope plan.Scope) (*manifest.Manifest, error) {
	r := &reader{Cluster: c, files: &manifest.Manifest{}, scope: scope, exports: true}
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	m := plan.Export(&r.state, scope)
	m.Notes = append(m.Notes, r.notes...)
	return m, nil
}

// repeat outlasts errors that pass, and for a time servers that cannot be reached.
func repeat(ctx context.Context, wait time.Duration, try func() error) error {
	for began, n := time.Now(), 1; ; n++ {
		err := try()
		_, isDown := errors.AsType[*net.OpError](err)
		if access, failed := errors.AsType[*rest.AccessError](err); failed {
			isDown = !access.Refused
		}
		isBusy := kerr.IsRetriable(err) || client.HasStatus(err, http.StatusServiceUnavailable)
		waited := time.Since(began)
		if mayPass := (isDown && waited < wait) || (isBusy && waited < max(wait, patience)); !mayPass {
			return err
		}
		if !pauses.Wait(ctx, n) {
			return err
		}
	}
}
