//go:build integration

package kinds

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// distance is the round trip between two regions.
const distance = 60 * time.Millisecond

// mirror makes a cluster the standby of the primary. command is create or failback, with a name.
func (r *run) mirror(standby *cluster, command ...string) {
	r.t.Helper()
	command = slices.Concat([]string{"mirror"}, command, []string{"--from", r.primary.farProperties})
	if *copyUsers {
		command = append(command, "--copy-users")
	}
	if _, ok := standby.expect(command...); !ok {
		standby.troupe("mirror", "status", command[2]) // a mirror that lacks only some topics continues
	}
}

// startStandby returns a new cluster with a mirror of the primary, which is named east.
func (r *run) startStandby() *cluster {
	for _, w := range r.runners {
		w.pause()
	}
	standby := startCluster(r.t, r.primary.version)
	there := &site{t: r.t, endpoints: standby.endpoints, release: standby.program}
	r.each("provisioning the standby", func(w *runner, ctx context.Context) error {
		if work, ok := w.work.(limiter); ok {
			if err := work.setLimits(ctx, there); err != nil {
				return err
			}
		}
		work, ok := w.work.(provisioner)
		if !ok || *copyUsers {
			return nil
		}
		return callWithin(ctx, *patience, func(ctx context.Context) error { return work.provision(ctx, there) })
	})
	r.takeSteps()
	r.mirror(standby, "create", "east")
	return standby
}

// awaitCopy waits until a standby has all work up to now and can take over. It returns that time.
func (r *run) awaitCopy(standby *cluster, mirror string) time.Time {
	r.t.Helper()
	now := time.Now()
	r.letWork()
	err := poll(r.t.Context(), *patience, func(context.Context) error {
		var status protocol.MirrorStatus
		out, err := standby.try("mirror", "status", mirror, "--json")
		if json.Unmarshal([]byte(out), &status) != nil {
			return fmt.Errorf("the status is %q: %v", out, err)
		}
		if len(status.Topics) == 0 || status.At.Add(-status.Behind()).Before(now) {
			return fmt.Errorf("the mirror is behind: %+v", status)
		}
		return nil
	})
	if err == nil {
		err = standby.until("mirror", "verify", mirror)
	}
	if err != nil {
		r.t.Error(err)
	}
	return now
}

// switchOver moves the workloads to a standby without a loss.
func (r *run) switchOver(standby *cluster, mirror string) {
	r.awaitCopy(standby, mirror)
	r.stopClients()
	_, ok := standby.expect("mirror", "promote", mirror, "--yes", "--quiet-for=500ms", "--timeout", patience.String())
	if !ok {
		// The test has failed. This shows which of the kinds are affected.
		standby.expect("mirror", "failover", mirror, "--yes")
	}
	standby.expect("mirror", "delete", mirror)
	r.moveTo(standby)
	r.startClients()
}

func (r *run) promoteStandby() {
	old := r.primary
	old.link.roundTrip.Store(0)
	r.switchOver(r.startStandby(), "east")
	old.kill()
}

// disaster follows docs/operate/disaster-recovery.md.
type disaster struct {
	roundTrip time.Duration
	hasPauses bool
}

func (d disaster) perform(r *run) {
	east := r.primary
	east.link.roundTrip.Store(int64(d.roundTrip))
	west := r.startStandby()
	west.link.roundTrip.Store(int64(d.roundTrip))
	if d.hasPauses {
		r.awaitCopy(west, "east")
		east.link.isStalled.Store(true)
		r.letWork()
		east.link.isStalled.Store(false)
	}
	lost := r.failOver(west)
	r.verify("after the failover")

	east.link.isBroken.Store(false)
	if d.hasPauses {
		time.Sleep(time.Until(lost.to.Add(shortRetention)))
	}
	east.startAll()
	if d.hasPauses {
		r.letWork() // retention is checked once a second
	}
	r.mirror(east, "failback", "west", "--yes")
	r.switchOver(east, "west")

	west.expect("mirror", "delete", "east")
	r.mirror(west, "create", "east")
	r.awaitCopy(west, "east")
	west.kill()
}

// failOver loses the primary with work that the standby lacks, and moves the workloads there. They
// may miss only the work after the time that the command reports.
func (r *run) failOver(west *cluster) setback {
	east := r.primary
	lost := setback{from: r.awaitCopy(west, "east"), mirror: "east"}
	east.link.isBroken.Store(true)
	r.each("without the link", (*runner).advance)
	r.letWork() // for consumers, uploads and compaction
	r.stopClients()
	written := east.sumOfEnds()
	east.kill()
	lost.to = time.Now()

	var result protocol.MirrorPromotion
	out, _ := west.expect("mirror", "failover", "east", "--yes", "--json")
	if err := json.Unmarshal([]byte(out), &result); err != nil || result.Loss == nil {
		r.t.Errorf("the failover reports no loss: %q, %v", out, err)
	} else if at := result.Loss.CompleteAt; at.Before(lost.from) {
		r.t.Errorf("the failover is complete up to %v, but the status had reported %v", at, lost.from)
	} else {
		lost.from = at
	}
	if kept := west.sumOfEnds(); kept >= written && written > 0 {
		r.t.Errorf("the failover was meant to lose records, but has kept %d of %d", kept, written)
	}
	r.resumeAfter(lost, west)
	return lost
}
