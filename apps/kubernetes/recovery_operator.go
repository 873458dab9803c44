package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// leaderTimeout bounds the search for a leader. Nodes without one may not answer at all.
const leaderTimeout = 15 * time.Second

// Recovery is the user's request to continue a cluster that has lost its quorum.
type Recovery struct {
	// Name is empty if there is no request. Confirm is the code of the plan that the user accepts.
	Name, Confirm string

	isOver bool
}

// recoverQuorum takes one step of a recovery. Its status is empty unless nodes are held back.
func (o *Operator) recoverQuorum(ctx context.Context, set *api.StatefulSet, client *kgo.Client) (string, error) {
	r := &o.Recovery
	switch {
	case r.Name == "" || r.isOver:
		return "", nil
	case o.isOtherRelease(set):
		return otherRelease, nil
	}
	p := progress{o.API, o.Name}
	facts, err := r.gather(ctx, p, set, client)
	if err != nil {
		return "", err
	}
	step := facts.next()
	if !reflect.DeepEqual(step.state, facts.state) {
		if err := p.write(ctx, recoveryPrefix+r.Name, step.state); err != nil {
			return "", err
		}
	}
	for _, old := range step.deletes {
		err = cmp.Or(err, o.API.Delete(ctx, old.Metadata))
	}
	if step.awaitsUser { // a tool that waits for this release would never send the next one
		o.wasUpToDate.Store(true)
	}
	subject := "recovery " + r.Name + ": "
	switch {
	case step.status != "":
		return subject + step.status, err
	case step.state.Phase == refused:
		r.isOver = true
		o.Report(subject + "refused, because " + step.state.Reason + "; another attempt needs another recovery.name")
	case step.state.Phase == finished:
		r.isOver = true
		o.Report(subject + "finished")
	}
	return "", err
}

func (r *Recovery) gather(ctx context.Context, p progress, set *api.StatefulSet,
	client *kgo.Client) (*recoveryFacts, error) {
	f := &recoveryFacts{set: p.set, name: r.Name, confirm: r.Confirm, replicas: set.Spec.Replicas,
		reports:  map[int32]volumeReport{},
		patience: brokenFactor * time.Duration(set.Spec.MinReadySeconds) * time.Second}
	all, err := p.read(ctx, recoveryPrefix+r.Name, &f.state)
	if err != nil {
		return nil, err
	}
	listed, err := p.api.Pods(ctx, set)
	if err != nil {
		return nil, err
	}
	f.pods = podsOf(set, listed, time.Now())
	for _, one := range f.pods {
		var report volumeReport
		if json.Unmarshal([]byte(all[volumePrefix+one.Name]), &report) == nil && report.PodUID == one.UID {
			f.reports[one.node] = report
		}
	}
	if !slices.Contains([]phase{joining, finished, refused}, f.state.Phase) {
		running := filter(f.pods, func(p pod) bool { return p.isRunning && !p.isTerminating })
		f.hasLeader = hasLeader(ctx, client, running)
	}
	return f, nil
}

// hasLeader asks each pod by itself, since some may be cut off, and the client's seeds may be lost.
func hasLeader(ctx context.Context, like *kgo.Client, pods []pod) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	seeds, _ := like.OptValue(kgo.SeedBrokers).([]string)
	_, domain, _ := strings.Cut(cmp.Or(seeds...), ".")
	answers := make(chan bool, len(pods))
	for _, p := range pods {
		options := append(slices.Clone(like.Opts()), kgo.SeedBrokers(p.Name+"."+domain))
		go func() { answers <- reportsLeader(ctx, options) }()
	}
	for range pods {
		if <-answers {
			return true
		}
	}
	return false
}

func reportsLeader(ctx context.Context, options []kgo.Opt) bool {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return false
	}
	defer client.Close()
	state, err := admin.NewClient(client).DescribeCluster(ctx)
	if err != nil || state.NoMajority != "" {
		return false
	}
	leader := state.Node(state.Controller)
	return leader != nil && leader.State == admin.Alive
}
