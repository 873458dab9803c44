// Package mutant plants one bug after the other and checks whether the simulator finds it with the
// seeds that it runs every day. Nothing is tuned for a bug.
//
// full.json holds the line of troupe sim --mutants --json with which each bug was last found. It is
// first tried with that seed. Any change of the broker's messages shifts the
// events of that seed, so its schedule is next tried in other orders, and then all seeds from 0 on.
// Seeds find a few bugs too rarely: for those the schedule is stored as a sim.Regression in
// schedules.
package mutant

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/sim"
)

// Mutant is a planted bug.
type Mutant struct {
	Name  string
	World World  // where it is looked for
	What  string // a sentence
}

// World is the kind of world in which a bug is looked for: a number of nodes, Links, Racks,
// Queues, Lasting, Swarm, Migration, Teams or Greedy.
type World int

// Links is the world of package links, with two ends of a link.
const Links World = 0

// Racks is the world of sim.DrawRacks, with a cluster in three racks.
const Racks World = -1

// Queues is the world of sim.DrawQueues, with share groups on one node or three.
const Queues World = -2

// Lasting is the world of sim.DrawLasting, with a fault that stays.
const Lasting World = -3

// Swarm is the world of sim.DrawSwarm, with any mix of features and faults.
const Swarm World = -4

// Migration is the world of sim.DrawSwarm in which a cluster below the floor is upgraded.
const Migration World = -5

// Teams is the world of sim.DrawSwarm with a budget and a block.
const Teams World = -6

// Greedy is the world of sim.DrawGreedy, with a client that takes all the memory it can get.
const Greedy World = -7

// share returns a share of the world's seeds that has none yet.
func (w World) share() sim.Share {
	forced := map[World]sim.Mix{Racks: sim.WithRacks, Queues: sim.WithQueues, Lasting: sim.WithLastingFault,
		Migration: sim.WithMigration, Teams: sim.WithTeams, Greedy: sim.WithGreedy}
	return sim.Share{Stride: 1, Nodes: max(int(w), 0), Links: w == Links, Forced: forced[w], Swarm: w == Swarm}
}

// String returns the name of the world's flag, such as "racks", or else "1 node" or "3 nodes".
func (w World) String() string {
	switch w {
	case Swarm:
		return "swarm"
	case Migration:
		return "migration"
	case Teams:
		return "teams"
	case Greedy:
		return "greedy"
	case Racks:
		return "racks"
	case Queues:
		return "queues"
	case Lasting:
		return "lasting"
	case Links:
		return "links"
	case 1:
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", int(w))
}

// Exists reports whether there is a mutant of that name.
func Exists(name string) bool {
	return slices.ContainsFunc(All, func(m Mutant) bool { return m.Name == name })
}

// Verdict is the result for one mutant.
type Verdict struct {
	Mutant string `json:"mutant"`
	World  string `json:"world"`
	Found  bool   `json:"found"`
	// Seed is the seed that found the bug.
	Seed uint64 `json:"seed"`
	// Seeds is how many seeds were run.
	Seeds uint64 `json:"seeds"`
	// Full is how many seeds from 0 on find the bug, at most.
	Full    uint64  `json:"full"`
	Seconds float64 `json:"seconds"`
	// Schedule: the schedule of that seed found the bug, as it is stored or in another order.
	Schedule bool `json:"schedule,omitempty"`
	// Invariant is the one that was broken.
	Invariant string `json:"invariant,omitempty"`
	// Description describes the bug or, once it is found, the failure.
	Description string `json:"what"`
}

// setFound records the seed that found the bug, and how it failed.
func (v *Verdict) setFound(o sim.Outcome) {
	v.Found = true
	v.Seed = o.Seed
	v.Invariant = o.Invariant
	v.Description = o.Failure
}

// String returns a line for people: "found leader-alone 3 nodes by seed 0, 0.7 s (in a full run 1
// seeds at most): …".
func (v Verdict) String() string {
	if !v.Found {
		return fmt.Sprintf("NOT FOUND %-24s %-7s in %d seeds, %.1f s: %s", v.Mutant, v.World, v.Seeds, v.Seconds, v.Description)
	}
	if v.Schedule {
		return fmt.Sprintf("found     %-24s %-7s by the schedule of seed %d, %.1f s: %s", v.Mutant, v.World, v.Seed, v.Seconds, v.Description)
	}
	return fmt.Sprintf("found     %-24s %-7s by seed %4d, %5.1f s (in a full run %d seeds at most): %s", v.Mutant, v.World, v.Seed, v.Seconds, v.Full, v.Description)
}

//go:embed full.json
var lastRun []byte

// lastFound returns where each mutant was found in the last full run.
func lastFound() map[string]Verdict {
	all := map[string]Verdict{}
	for lines := json.NewDecoder(bytes.NewReader(lastRun)); ; {
		var v Verdict
		if lines.Decode(&v) != nil {
			return all
		}
		if v.Found {
			all[v.Mutant] = v
		}
	}
}

// Search controls how mutants are looked for.
type Search struct {
	// Command starts a process that runs seeds (sim.Share.RunProcess), with the program that Build
	// has made.
	Command []string
	// Seeds is the most that are run for each mutant.
	Seeds uint64
	// Longest bounds the time for each mutant; 0: no bound.
	Longest time.Duration
	// Jobs is the number of processes at a time.
	Jobs int
	// Full starts from seed 0, even if another seed found the bug before.
	Full bool
	// Only is the name of a single mutant; empty: all.
	Only string
	// Part, from 1, selects one of Parts equal shares of the mutants. If Parts is 0, all are tried.
	Part, Parts int
}

// Run looks for each mutant until it is found. It calls each with every verdict, one at a time.
// Seeds is the main limit, so that a busy machine finds the same as an idle one. Longest only makes
// sure that the run ends.
func (s Search) Run(ctx context.Context, each func(Verdict)) error {
	var mu sync.Mutex
	var errs []error
	last, mutants := lastFound(), make(chan Mutant)
	var hunters sync.WaitGroup
	for range max(s.Jobs, 1) {
		hunters.Go(func() {
			for m := range mutants {
				v, err := s.find(ctx, m, last)
				mu.Lock()
				errs = append(errs, err)
				each(v)
				mu.Unlock()
			}
		})
	}
	for i, m := range All {
		isInPart := s.Parts == 0 || i%s.Parts == s.Part-1
		if isInPart && (s.Only == "" || s.Only == m.Name) {
			mutants <- m
		}
	}
	close(mutants)
	hunters.Wait()
	return errors.Join(errs...)
}

func (s Search) find(ctx context.Context, m Mutant, last map[string]Verdict) (Verdict, error) {
	v, began := Verdict{Mutant: m.Name, World: m.World.String(), Description: m.What}, time.Now()
	bounded, cancel := ctx, func() {}
	if s.Longest > 0 {
		bounded, cancel = context.WithTimeout(ctx, s.Longest)
	}
	defer cancel()
	err := error(nil)
	if at, found := last[m.Name]; found && !s.Full && !at.Schedule {
		v.Full = at.Seed + 1
		err = s.runSeeds(bounded, m, at.Seed, 1, &v)
	}
	if !v.Found && err == nil && !s.Full {
		err = s.runSchedule(bounded, m, last, &v)
	}
	if !v.Found && err == nil {
		v.Seeds = 0
		err = s.runSeeds(bounded, m, 0, s.Seeds, &v)
		v.Full = max(v.Seeds, v.Seed+1)
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = nil // the verdict shows whether it was found
	}
	if !v.Found && err == nil && s.Full {
		err = s.runSchedule(ctx, m, last, &v)
	}
	v.Seconds = math.Round(time.Since(began).Seconds()*10) / 10
	return v, err
}

//go:embed schedules
var schedules embed.FS

// scheduleOrders is the number of orders of events in which a schedule is tried.
const scheduleOrders = 40

// schedule returns a mutant's stored schedule, or else that of the seed which found it last; nil if
// there is neither.
func schedule(m Mutant, last map[string]Verdict) ([]byte, error) {
	b, err := schedules.ReadFile("schedules/" + m.Name + ".json")
	if !errors.Is(err, fs.ErrNotExist) {
		return b, err
	}
	at, found := last[m.Name]
	if !found || m.World == Links {
		return nil, nil
	}
	return json.Marshal(sim.Regression{Scenario: m.World.share().Draw(at.Seed)})
}

// runSchedule runs a mutant's schedule, if there is one, until an order finds the bug.
func (s Search) runSchedule(ctx context.Context, m Mutant, last map[string]Verdict, v *Verdict) error {
	b, err := schedule(m, last)
	if b == nil || err != nil {
		return err
	}
	f, err := os.CreateTemp("", "schedule-*.json")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if _, err := f.Write(b); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := f.Close(); err != nil {
		return err
	}
	share := sim.Share{Seeds: scheduleOrders, Stride: 1, Plant: m.Name, Regression: f.Name(), UntilFound: true}
	return share.RunProcess(ctx, s.Command, func(o sim.Outcome) {
		if o.Failure != "" {
			v.setFound(o)
			v.Schedule = true
		}
	})
}

// runSeeds runs seeds with the mutant's bug until one fails.
func (s Search) runSeeds(ctx context.Context, m Mutant, first, seeds uint64, v *Verdict) error {
	share := m.World.share()
	share.First = first
	share.Seeds = seeds
	share.Plant = m.Name
	share.UntilFound = true
	if m.needsStore() {
		share = share.OnlyTiers()
	}
	return share.RunProcess(ctx, s.Command, func(o sim.Outcome) {
		v.Seeds++
		if o.Failure != "" {
			v.setFound(o)
		}
	})
}
