package kubernetes

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
)

// twoOfFive returns five stopped pods. Nodes 1 and 3 survive, and 3 has shown its plan.
func twoOfFive() *recoveryFacts {
	f := &recoveryFacts{set: "t", name: "fire", replicas: 5, patience: time.Minute, reports: map[int32]volumeReport{}}
	for node := range f.replicas {
		f.pods = append(f.pods, pod{Metadata: api.Metadata{Name: podName("t", node)}, node: node})
		f.reports[node] = volumeReport{Volume: Volume{Problem: "its volume is empty"}}
	}
	members := []int32{0, 1, 2, 3, 4}
	f.reports[1] = volumeReport{Volume: Volume{Cluster: "c", Term: 2, Index: 50, Written: 9}, Members: members}
	f.reports[3] = volumeReport{Volume: Volume{Cluster: "c", Term: 3, Index: 40, Written: 8}, Members: members}
	f.state, _ = f.plan()
	changeReport(f, 3, func(r *volumeReport) { r.Shown = f.state.Code })
	return f
}

func changeReport(f *recoveryFacts, node int32, change func(*volumeReport)) {
	r := f.reports[node]
	change(&r)
	f.reports[node] = r
}

// recoveryEvents change the facts of twoOfFive.
var recoveryEvents = map[string]func(*recoveryFacts){
	"confirmed":   func(f *recoveryFacts) { f.confirm = f.state.Code },
	"old-code":    func(f *recoveryFacts) { f.confirm = "flood-01234567" },
	"wrong-code":  func(f *recoveryFacts) { f.confirm = "fire-01234567" },
	"leader":      func(f *recoveryFacts) { f.hasLeader = true },
	"ready":       func(f *recoveryFacts) { f.pods[0].isReady = true },
	"last-ready":  func(f *recoveryFacts) { f.pods[4].isReady = true },
	"outdated":    func(f *recoveryFacts) { f.pods[0].isOutdated = true },
	"terminating": func(f *recoveryFacts) { f.pods[0].isTerminating = true },
	"silent":      func(f *recoveryFacts) { delete(f.reports, 0) },
	"overdue":     func(f *recoveryFacts) { f.pods[0].age = time.Hour },
	"returned":    func(f *recoveryFacts) { f.reports[0] = f.reports[1] },
	"foreign":     func(f *recoveryFacts) { f.reports[0] = volumeReport{Volume: Volume{Cluster: "other"}} },
	"restarted":   func(f *recoveryFacts) { delete(f.reports, 3) },
	"wiped-1":     func(f *recoveryFacts) { f.reports[1] = f.reports[0] },
	"wiped-3":     func(f *recoveryFacts) { f.reports[3] = f.reports[0] },
	"applied":     func(f *recoveryFacts) { changeReport(f, 3, func(r *volumeReport) { r.Applied = f.state.Code }) },
}

func TestRecoverySteps(t *testing.T) {
	for _, c := range []struct {
		from    phase
		events  string
		to      phase
		deletes int
		status  string
	}{
		{"", "outdated", planning, 1, "stopping t-0"},
		{"", "outdated old-code", planning, 1, "stopping t-0"},
		{"", "outdated leader", refused, 0, ""},
		{"", "outdated ready", refused, 0, ""},
		{"", "outdated confirmed", refused, 0, ""},
		{planning, "outdated leader confirmed", refused, 0, ""},
		{planning, "", planning, 0, "kubectl logs t-3"},
		{planning, "wrong-code", planning, 0, "is not the code"},
		{planning, "confirmed", executing, 0, "recovering on t-3"},
		{planning, "confirmed terminating", planning, 0, "--force"},
		{planning, "confirmed silent", planning, 0, "waiting for t-0"},
		{planning, "confirmed silent overdue", executing, 0, "recovering on t-3"},
		{planning, "confirmed returned", planning, 0, "planning on t-3"},
		{planning, "confirmed wiped-1", planning, 0, "planning on t-3"},
		{planning, "confirmed foreign", planning, 0, "cluster other"},
		{planning, "wiped-1 wiped-3", planning, 0, "restore a backup"},
		{executing, "restarted", executing, 0, "recovering on t-3"},
		{executing, "confirmed wiped-3", planning, 0, "planning on t-1"},
		{executing, "applied", starting, 0, "t-3"},
		{starting, "", starting, 0, "starting t-3"},
		{starting, "outdated", starting, 1, "starting t-3"},
		{starting, "leader", joining, 0, "other nodes"},
		{joining, "last-ready", joining, 0, ""},
		{joining, "ready", finished, 0, ""},
		{finished, "confirmed outdated", finished, 0, ""},
		{refused, "confirmed outdated", refused, 0, ""},
	} {
		f := twoOfFive()
		f.state.Phase = c.from
		for event := range strings.FieldsSeq(c.events) {
			recoveryEvents[event](f)
		}
		step := f.next()
		hasStatus := strings.Contains(step.status, c.status) && (step.status == "") == (c.status == "")
		if step.state.Phase != c.to || len(step.deletes) != c.deletes || !hasStatus {
			t.Errorf("%+v: the step is %+v", c, step)
		}
	}
	if s := twoOfFive().state; s.Controller != 3 || !slices.Equal(s.Others, []int32{1}) || len(s.Warnings) != 3 {
		t.Errorf("the plan is %+v", s)
	}
}

type countingDirectory struct {
	Volume
	executed int
}

func (d *countingDirectory) Read() (Volume, []int32, error) { return d.Volume, nil, nil }

func (d *countingDirectory) Recover(_ io.Writer, _ []int32, execute bool) error {
	if execute {
		d.executed++
	}
	return nil
}

// TestRecoveryExecutesOnce starts the init container on each volume that a kill can leave.
func TestRecoveryExecutesOnce(t *testing.T) {
	s := twoOfFive().state
	s.Phase = executing
	for name, c := range map[string]struct {
		volume    Volume
		executed  int
		isApplied bool
	}{
		"untouched":    {s.Volume, 1, true},
		"half applied": {Volume{Cluster: "c", Index: 1 << 32, Written: 8, IsRecovered: true}, 1, true},
		"applied":      {Volume{Cluster: "c", Index: 1 << 32, Written: 20, IsRecovered: true}, 0, true},
		"has run":      {Volume{Cluster: "c", Term: 3, Index: 41, Written: 20}, 0, false},
		"empty":        {Volume{}, 0, false},
	} {
		d := &countingDirectory{Volume: c.volume}
		r := RecoveryPod{UID: "uid", Data: d, Out: io.Discard}
		for range 4 {
			if err := r.work(s, true); err != nil {
				t.Fatal(err)
			}
		}
		if d.executed != c.executed || (r.own.Applied == s.Code) != c.isApplied {
			t.Errorf("%s: executed %d times, and reports %+v", name, d.executed, r.own)
		}
	}
}

func TestEmptyNodesJoinTheSurvivor(t *testing.T) {
	const seeds = "cluster.join=t-0.n:6222,t-1.n:6222"
	for controller, added := range map[string]string{"t-1": "", "t-10": ",t-10.n:6222"} {
		if got := joinOnly(seeds+"\nbootstrap.expect=3\nnode.id=0\n", controller); got != seeds+added+"\nnode.id=0\n" {
			t.Errorf("%s: %q", controller, got)
		}
	}
}

func TestRestoreCountsOnlyInItsCluster(t *testing.T) {
	for state, want := range map[restoreState]string{
		{}:                     "has not started",
		{Status: "is running"}: "is running",
		{Cluster: "lost"}:      "change restore.name",
		{Cluster: "new"}:       "",
	} {
		err := state.check("a", func() (string, error) { return "new", nil })
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%+v: %v, want %q", state, err, want)
		}
	}
}

// TestCrashedPodGoesFirst has no forecast, so the running pod must stay.
func TestCrashedPodGoesFirst(t *testing.T) {
	r := rollout{replicas: 3, pods: []pod{{node: 2, isOutdated: true, isRunning: true}, {node: 1, isOutdated: true}}}
	if next := r.next(); len(next.pods) != 1 || next.pods[0].node != 1 {
		t.Errorf("the next step is %+v", next)
	}
}
