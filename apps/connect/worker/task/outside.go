package task

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkTimeout limits a connector's Check.
const checkTimeout = 10 * time.Second

// Outside returns the task for the functions that a connector has beside its tasks.
func Outside(env *Environment, p *plan.Plan) *connect.Task {
	t := p.Task(env.Cluster.Group, 0)
	t.Log = env.Log.With("connector", p.Name)
	t.Report = func(string, string) {}
	if env.Offsets != nil && env.Offsets.IsLoaded() {
		t.FindPositions = env.Offsets.FindPositions
	}
	return &t
}

// Check validates the settings of a connector whose name has a format, and tries its connection.
// Its error is of type plan.Problems.
func Check(ctx context.Context, env *Environment, settings map[string]string, f state.Format) (*plan.Plan, error) {
	return check(ctx, env, settings, f, false)
}

// CheckDespiteOutage is Check that passes a connector whose only fault is an outage.
func CheckDespiteOutage(ctx context.Context, env *Environment, settings map[string]string, f state.Format) (
	*plan.Plan, error,
) {
	return check(ctx, env, settings, f, true)
}

func check(ctx context.Context, env *Environment, settings map[string]string, f state.Format, passesOutage bool) (
	*plan.Plan, error,
) {
	p, err := env.Catalog.PlanWith(settings, f)
	if err != nil || p.Connector.Check == nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- Guard(func() error { return p.Connector.Check(ctx, Outside(env, p)) }) }()
	select {
	case err = <-result:
	case <-time.After(checkTimeout + time.Second):
		err = connect.Unavailable(fmt.Errorf("the other system has not answered within %v", checkTimeout))
	}
	if err == nil || passesOutage && isOnlyOutage(err) {
		return p, nil
	}
	return nil, p.Problems(err)
}

func isOnlyOutage(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(one error) bool { return !isOnlyOutage(one) })
	}
	return connect.IsUnavailable(err)
}
