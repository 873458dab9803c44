package task

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/internal/plan"
)

// checkTimeout limits a connector's Check.
const checkTimeout = 10 * time.Second

// Outside returns the task for the functions that a connector has beside its tasks.
func Outside(env *Environment, p *plan.Plan) *connect.Task {
	t := p.Task(env.Cluster.Group, 0)
	t.Log = env.Log.With("connector", p.Name)
	t.Report = func(string, string) {}
	return &t
}

// Check validates the settings of a connector, and tries its connection. Its error is of type
// plan.Problems.
func Check(ctx context.Context, env *Environment, settings map[string]string) (*plan.Plan, error) {
	p, err := env.Catalog.Plan(settings)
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
		err = fmt.Errorf("the other system has not answered within %v", checkTimeout)
	}
	if err != nil {
		return nil, p.Problems(err)
	}
	return p, nil
}
