package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
)

// misplacedEntry is the type of a manifest's entry for misplacedKeys. Tasks only sample their keys,
// so without it a restart could pass the evidence and commit wrong results.
const misplacedEntry = "misplaced"

// misplacedKeys is the error for a step that gets the records of a key in several tasks.
type misplacedKeys struct{ app, store, evidence string }

func (e misplacedKeys) Error() string {
	return fmt.Sprintf("%s: pass its inputs through Repartition with the same codec for keys, and run "+
		"'troupe streams reset %s'. To go on with incomplete results, call Topology.AllowMisplacedKeys(%q)",
		e.evidence, e.app, e.store)
}

// checkPlacement returns a fatal error if the tasks of a part have seen misplaced keys.
func (f *faults) checkPlacement(part *graph.Part) error {
	plan := f.session.plan
	for _, m := range f.meetings[part] {
		if slices.Contains(plan.MisplacedKeys, m.Store) {
			continue
		}
		if err := f.watches[m].Err(); err != nil {
			evidence := fmt.Sprintf("%s needs all records of a key in one task, but %v", m.Step, err)
			return fatal(misplacedKeys{plan.App, m.Store, evidence})
		}
	}
	return nil
}

// misplacedName returns the name of a store's entry. A new repartition changes it.
func (r *Runner) misplacedName(store string) string { return r.plan.Version() + " " + store }

// recordMisplaced writes the entry if misplaced keys have ended a session.
func (r *Runner) recordMisplaced(ctx context.Context, reason error) error {
	misplaced, ok := errors.AsType[misplacedKeys](reason)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	entry := manifest.Entry{Type: misplacedEntry, Name: r.misplacedName(misplaced.store), Kind: misplaced.evidence}
	return r.writeManifest(ctx, []manifest.Entry{entry})
}

// checkMisplaced refuses a topology that misplaced keys have ended before. It withdraws the entries
// of the stores that allow them now.
func (c *claims) checkMisplaced(ctx context.Context) error {
	var withdrawn []manifest.Entry
	for _, store := range c.plan.Stores {
		e, found := c.manifest.Find(misplacedEntry, c.misplacedName(store.Name))
		if !found {
			continue
		}
		if !slices.Contains(c.plan.MisplacedKeys, store.Name) {
			return fatal(misplacedKeys{c.plan.App, store.Name, e.Kind})
		}
		e.Withdrawn = true
		withdrawn = append(withdrawn, e)
	}
	return c.writeManifest(ctx, withdrawn)
}
