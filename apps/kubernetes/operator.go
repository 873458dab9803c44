package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	pollInterval = 2 * time.Second
	// clusterTimeout bounds the requests of one step to the nodes.
	clusterTimeout = 30 * time.Second
	upToDate       = "up to date"
	otherRelease   = "waiting: the StatefulSet is from another Helm revision"
)

// Operator restarts and drains the nodes of one StatefulSet.
type Operator struct {
	API *api.Client
	// Name is that of the StatefulSet.
	Name string
	// Release, if set, must be the annotation troupe/release before the operator is ready. Helm
	// updates the operator before the StatefulSet.
	Release string
	// NewClient returns a client of the cluster with all permissions.
	NewClient func(...kgo.Opt) (*kgo.Client, error)
	// Users is nil if the operator manages none.
	Users *Users
	// Restore and Recovery are zero unless the values ask for one.
	Restore  RestoreWatch
	Recovery Recovery
	// Report gets each new status.
	Report func(status string)

	wasUpToDate atomic.Bool
}

// ServeHTTP answers probes. The operator is ready once its release has been rolled out, which makes
// "helm upgrade --wait" wait for that.
func (o *Operator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path != "/healthz" && r.URL.Path != "/readyz":
		http.NotFound(w, r)
	case r.URL.Path == "/readyz" && !o.wasUpToDate.Load():
		http.Error(w, "the rollout is not complete: see the operator's log", http.StatusServiceUnavailable)
	default:
		fmt.Fprintln(w, "ok")
	}
}

// Run takes steps until ctx ends.
func (o *Operator) Run(ctx context.Context) {
	report := onChange(o.Report)
	for isOpen := true; isOpen; isOpen = delay.For(ctx, pollInterval) {
		set, err := o.API.StatefulSet(ctx, o.Name)
		status := ""
		if err == nil {
			status, err = o.step(ctx, set)
		}
		if api.IsConflict(err) || ctx.Err() != nil {
			continue
		}
		if err != nil {
			status = "retrying: " + err.Error()
		}
		report(status)
		if set.Metadata.Name != "" {
			_ = o.API.Annotate(ctx, set, map[string]string{statusKey: status}) // the next step repeats it
		}
		if status == upToDate {
			o.wasUpToDate.Store(true)
		}
	}
}

// onChange returns a function that leaves out repetitions.
func onChange(report func(string)) func(string) {
	last := ""
	return func(status string) {
		if status != last {
			report(status)
		}
		last = status
	}
}

// step does all that is possible now. A failure of one job does not hold up the others: a restart
// may fix the cluster, and a user must be revoked during a long drain too.
func (o *Operator) step(ctx context.Context, set *api.StatefulSet) (status string, err error) {
	if set.Status.ObservedGeneration < set.Metadata.Generation {
		return "waiting: Kubernetes has not processed the StatefulSet yet", nil
	}
	client, err := o.NewClient() // it connects only if there is work
	if err != nil {
		return "", err
	}
	defer client.Close()
	if status, err := o.recoverQuorum(ctx, set, client); status != "" || err != nil {
		return status, err // all other work needs the quorum
	}
	var usersErr error
	restoring := o.Restore.status(ctx, progress{o.API, o.Name}, client)
	if restoring == "" || !o.Restore.IsWhole {
		usersErr = o.Users.update(ctx, o.API, set, client)
	}
	cluster := admin.NewClient(client)
	scaling, scaleErr := (&scaler{o.API, set, cluster}).step(ctx)
	if wantedNodes(set) < set.Spec.Replicas {
		return scaling, scaleErr // the leaving pods can stop at any moment, so no other may
	}
	status, err = o.roll(ctx, set, cluster)
	switch {
	case status != "" || err != nil:
		return status, err
	case o.isOtherRelease(set):
		return otherRelease, nil
	}
	return cmp.Or(scaling, restoring, upToDate), cmp.Or(scaleErr, usersErr)
}

func (o *Operator) isOtherRelease(set *api.StatefulSet) bool {
	return o.Release != "" && o.Release != set.Metadata.Annotations[releaseKey]
}

// roll returns an empty status if all pods are up to date and ready.
func (o *Operator) roll(ctx context.Context, set *api.StatefulSet, cluster *admin.Client) (status string, err error) {
	listed, err := o.API.Pods(ctx, set)
	if err != nil {
		return "", err
	}
	r := rollout{name: o.Name, replicas: set.Spec.Replicas, pods: podsOf(set, listed, time.Now()),
		settling: time.Duration(set.Spec.MinReadySeconds) * time.Second, interruptible: listIn(set, interruptKey),
		allowsFullRestart: set.Metadata.Annotations[fullRestartKey] == "true"}
	if len(r.outdated()) > 0 && len(r.crashed()) == 0 {
		r.outages, r.unknown = forecast(ctx, cluster)
	}
	next, stop := r.next(), o.API.Delete
	if next.evicts {
		stop = o.API.Evict
	}
	for _, p := range next.pods {
		err = cmp.Or(err, stop(ctx, p.Metadata))
	}
	return next.status, err
}

// forecast returns what the stop of each node would cause now.
func forecast(ctx context.Context, cluster *admin.Client) (map[int32]*admin.Outage, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	state, err := cluster.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	options := admin.WhatIfOptions{Cluster: state}
	for _, n := range state.Nodes {
		options.Losses = append(options.Losses, admin.Loss{Nodes: []int32{n.ID}})
	}
	f, err := cluster.WhatIf(ctx, options)
	if err != nil {
		return nil, err
	}
	outages := map[int32]*admin.Outage{}
	for i, n := range state.Nodes {
		outages[n.ID] = &f.Outages[i]
	}
	return outages, nil
}
