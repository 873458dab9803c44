package worker

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
)

// Review is a worker's opinion of a connector's settings.
type Review struct {
	// Problems keep the connector from running. If there are any, the other fields can be empty.
	Problems Problems
	// Warnings are about settings that have no effect.
	Warnings Problems
	// Behavior is the explanation that [Worker.Behavior] would return for the connector.
	Behavior string
}

// Review is [Worker.Validate] with warnings.
func (w *Worker) Review(ctx context.Context, settings map[string]string) Review {
	_, review := w.review(ctx, settings)
	return review
}

// review returns a plan too, unless there are problems.
func (w *Worker) review(ctx context.Context, settings map[string]string) (p *plan.Plan, _ Review) {
	stored, _ := w.configs.Get(settings["name"])
	settings, format, err := w.prepare(ctx, settings, stored.Settings)
	if err == nil {
		p, err = task.Check(ctx, w.env, settings, format)
	}
	if err == nil {
		return p, Review{Warnings: p.Warnings, Behavior: w.env.Catalog.DescribeBehavior(settings, format)}
	}
	problems, ok := errors.AsType[Problems](err)
	if !ok {
		problems = Problems{{Setting: "name", Message: err.Error()}}
	}
	return nil, Review{Problems: problems}
}

// Warnings returns the settings of a stored connector that have no effect.
func (w *Worker) Warnings(name string) Problems {
	c, _ := w.configs.Get(name)
	if p, err := w.env.Plan(c.Settings); err == nil {
		return p.Warnings
	}
	return nil
}
