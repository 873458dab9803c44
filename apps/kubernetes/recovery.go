package kubernetes

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// phase is how far a recovery has come. It is empty until the operator has looked at the cluster.
type phase string

const (
	// planning: all pods wait in their init container, and report their volumes.
	planning phase = "planning"
	// executing: the user has confirmed the plan, and the controller's pod applies it.
	executing phase = "executing"
	// starting: only the controller runs. Others with their old metadata could form a second cluster.
	starting phase = "starting"
	// joining: all nodes run. None may found a cluster.
	joining phase = "joining"
	// finished and refused are final, so a value that stays has no effect in a later outage.
	finished phase = "finished"
	refused  phase = "refused"
)

const (
	// seedCount is how many pods the chart names in cluster.join.
	seedCount = 3
	// codeBytes is the size of the hash in a plan's code.
	codeBytes = 4
)

// recoveryState is what the operator has decided.
type recoveryState struct {
	Phase phase `json:"phase"`
	// Reason is why the recovery was refused.
	Reason string `json:"reason,omitempty"`
	// Code confirms the plan in the fields below; empty while there is none.
	Code string `json:"code,omitempty"`
	// Controller has the newest metadata, in Volume. Others are the remaining survivors.
	Controller int32    `json:"controller"`
	Volume     Volume   `json:"volume,omitzero"`
	Others     []int32  `json:"others,omitempty"`
	Warnings   []string `json:"warnings,omitempty"`
}

// Volume describes the metadata in a node's data directory.
type Volume struct {
	// Cluster is empty if the node is no survivor, for the reason in Problem.
	Cluster string `json:"cluster,omitempty"`
	Problem string `json:"problem,omitempty"`
	// Term and Index are those of the last entry. Written is in milliseconds since 1970.
	Term    uint64 `json:"term,omitempty"`
	Index   int64  `json:"index,omitempty"`
	Written int64  `json:"written,omitempty"`
	// IsRecovered is set if a recovery has written the metadata, and the node has not run since.
	IsRecovered bool `json:"recovered,omitempty"`
}

// isPlanned reports whether a volume is as in the plan, apart from what the recovery has written.
func (s recoveryState) isPlanned(v Volume) bool {
	return v == s.Volume || (v.IsRecovered && v.Cluster == s.Volume.Cluster)
}

// isApplied reports whether the recovery has written both the metadata and, after it, the stamp.
func (s recoveryState) isApplied(v Volume) bool {
	return s.isPlanned(v) && v.Index > s.Volume.Index && v.Written > s.Volume.Written
}

// volumeReport counts only while its pod exists. The next pod may have another volume.
type volumeReport struct {
	Volume
	PodUID string `json:"pod"`
	// Members are the nodes in the metadata.
	Members []int32 `json:"members,omitempty"`
	// Shown and Applied are the codes of the plans that the pod has printed and executed.
	Shown   string `json:"shown,omitempty"`
	Applied string `json:"applied,omitempty"`
}

// recoveryFacts decide the next step of a recovery.
type recoveryFacts struct {
	set, name, confirm string
	replicas           int32
	state              recoveryState
	pods               []pod
	// reports are those of the pods that exist now, by node.
	reports map[int32]volumeReport
	// hasLeader is set if a node reports a leader of the metadata quorum that is in service.
	hasLeader bool
	// patience is how long the plan waits for a pod that has not reported.
	patience time.Duration
}

// recoveryStep is a decision. The state is stored before any pod is deleted.
type recoveryStep struct {
	state   recoveryState
	deletes []pod
	// status is empty if the operator can do its usual work.
	status string
	// awaitsUser is set if only the confirmation is missing.
	awaitsUser bool
}

func (f *recoveryFacts) next() recoveryStep {
	switch f.state.Phase {
	case finished, refused:
		return recoveryStep{state: f.state}
	case starting, joining:
		return f.nextStart()
	}
	if reason := f.refusal(); reason != "" {
		return recoveryStep{state: recoveryState{Phase: refused, Reason: reason}}
	}
	step := recoveryStep{state: f.state}
	step.state.Phase = cmp.Or(step.state.Phase, planning)
	// A pod on a machine that does not answer may still run, as part of a majority.
	if old := filter(f.pods, func(p pod) bool { return p.isOutdated || p.isRunning || p.isTerminating }); len(old) > 0 {
		step.deletes = filter(old, func(p pod) bool { return !p.isTerminating })
		step.status = fmt.Sprintf("stopping %s; if its machine is switched off for good, "+
			"run 'kubectl delete pod %[1]s --force'", old[0].Name)
		return step
	}
	report, isReported := f.reports[f.state.Controller]
	if f.state.Phase != executing || (isReported && !f.state.isPlanned(report.Volume)) {
		return f.nextPlan()
	}
	if report.Applied == f.state.Code {
		step.state.Phase = starting
	}
	step.status = "recovering on " + podName(f.set, f.state.Controller)
	return step
}

func (f *recoveryFacts) refusal() string {
	hash, isOwn := strings.CutPrefix(f.confirm, f.name+"-")
	ready := filter(f.pods, func(p pod) bool { return p.isReady && !p.isTerminating })
	switch {
	case f.hasLeader:
		return "the cluster has its quorum"
	case len(ready) > 0:
		return ready[0].Name + " is ready, so the cluster has its quorum"
	case f.state.Phase == "" && isOwn && len(hash) == 2*codeBytes:
		return "it was confirmed for an earlier installation"
	}
	return ""
}

func (f *recoveryFacts) nextStart() recoveryStep {
	step := recoveryStep{state: f.state}
	ready := filter(f.pods, func(p pod) bool { return p.isReady })
	switch {
	case f.state.Phase == joining:
		if slices.ContainsFunc(ready, func(p pod) bool { return p.node < seedCount }) {
			step.state.Phase = finished
		}
	case f.hasLeader || len(ready) > 0:
		step.state.Phase = joining
		step.status = "starting the other nodes"
	default: // a new template may be the fix of a node that does not start
		step.deletes = filter(f.pods, func(p pod) bool { return p.isOutdated && !p.isTerminating })
		step.status = "starting " + podName(f.set, f.state.Controller)
	}
	return step
}

func (f *recoveryFacts) nextPlan() recoveryStep {
	state, obstacle := f.plan()
	controller := podName(f.set, state.Controller)
	switch {
	case obstacle != "":
		return recoveryStep{state: recoveryState{Phase: planning}, status: obstacle}
	case f.reports[state.Controller].Shown != state.Code:
		return recoveryStep{state: state, status: "planning on " + controller}
	case f.confirm == state.Code:
		state.Phase = executing
		return recoveryStep{state: state, status: "recovering on " + controller}
	}
	step := recoveryStep{state: state, awaitsUser: !strings.HasPrefix(f.confirm, f.name+"-"),
		status: fmt.Sprintf("read the plan with 'kubectl logs %s -c recover', and set recovery.confirm", controller)}
	if !step.awaitsUser {
		step.status = f.confirm + " is not the code of the current plan: " + step.status
	}
	return step
}

// plan chooses the survivors. Its code changes with them and their metadata.
func (f *recoveryFacts) plan() (s recoveryState, obstacle string) {
	s.Phase = planning
	var survivors []int32
	for node := range f.replicas {
		report, isReported := f.reports[node]
		isOverdue := slices.ContainsFunc(f.pods, func(p pod) bool { return p.node == node && p.age >= f.patience })
		switch name := podName(f.set, node); {
		case report.Cluster != "":
			survivors = append(survivors, node)
		case isReported || isOverdue:
			problem := cmp.Or(report.Problem, "its pod has not started, or has not finished reading its volume")
			s.Warnings = append(s.Warnings, name+" counts as lost: "+problem)
		default:
			return s, "waiting for " + name + " to read its volume"
		}
	}
	if survivors == nil {
		return s, "no pod has found data: bring a volume back, or remove recovery.name and restore a backup"
	}
	s.Controller = slices.MaxFunc(survivors, func(a, b int32) int {
		x, y := f.reports[a], f.reports[b]
		return cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.Index, y.Index), cmp.Compare(x.Written, y.Written))
	})
	newest, hash := f.reports[s.Controller], sha256.New()
	for _, node := range survivors {
		v := f.reports[node].Volume
		fmt.Fprintln(hash, node, v)
		if v.Cluster != newest.Cluster {
			return s, fmt.Sprintf("%s has data of cluster %s, and %s of cluster %s: replace the volumes of one of them",
				podName(f.set, node), v.Cluster, podName(f.set, s.Controller), newest.Cluster)
		}
		if node != s.Controller && slices.Contains(newest.Members, node) {
			s.Others = append(s.Others, node)
		}
	}
	if 2*(len(s.Others)+1) > len(newest.Members) {
		s.Warnings = append(s.Warnings, "most nodes have their data. Unless their volumes are from snapshots, "+
			"they may need no recovery: remove recovery.name, and read their logs")
	}
	s.Volume = newest.Volume
	s.Code = fmt.Sprintf("%s-%x", f.name, hash.Sum(nil)[:codeBytes])
	return s, ""
}
