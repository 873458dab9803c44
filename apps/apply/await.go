package apply

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
)

// spreadTimeout is how long a node may take to learn of changes.
const spreadTimeout = 10 * time.Second

// awaitChanges waits until each node reports the changes. A broker answers from its own copy of the
// metadata, so the next run could otherwise see them as missing.
func (r *Run) awaitChanges(ctx context.Context) {
	for _, node := range r.reader.nodes {
		err := r.checkNode(ctx, node)
		for began, n := time.Now(), 1; err != nil && time.Since(began) < spreadTimeout && pauses.Wait(ctx, n); n++ {
			err = r.checkNode(ctx, node)
		}
		if err != nil {
			r.Warn(manifest.Place{}, "the changes are accepted, but node %d has not confirmed them: %v", node, err)
			return
		}
	}
}

// checkNode plans again with a node's settings. It repeats no login, and asks no other server.
func (r *Run) checkNode(ctx context.Context, node int32) error {
	again := *r.reader
	again.settingsFrom = again.Kafka.Broker(int(node))
	again.state.Schemas = nil
	for _, p := range again.brokerParts() {
		if !again.needs(p) {
			continue
		}
		if err := p.read(ctx); err != nil {
			return err
		}
	}
	for _, c := range plan.Make(again.files, &again.state, again.Options.Options).Changes {
		isPassword := c.Phase == plan.SetOwnPassword || (c.Phase == plan.SetPasswords && c.Action == plan.Update)
		if c.Kind != plan.Connector && !isPassword {
			return fmt.Errorf("%s still differs", c)
		}
	}
	return nil
}
