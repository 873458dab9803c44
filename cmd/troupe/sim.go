package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/troupe-broker/troupe/sim"
	"github.com/troupe-broker/troupe/sim/mutant"
	"github.com/troupe-broker/troupe/sim/planted"
	"github.com/troupe-broker/troupe/sim/timeline"
)

// simFlags are the flags of troupe sim.
type simFlags struct {
	seed       uint64
	first      uint64
	seeds      uint64
	jobs       int
	nodes      int
	trace      bool
	messages   bool
	json       bool
	mutants    bool
	full       bool
	mutant     string
	part       int
	parts      int
	links      bool
	tiers      bool
	racks      bool
	queues     bool
	lasting    bool
	migration  bool
	teams      bool
	greedy     bool
	swarm      bool
	plant      string
	regression string
	work       bool
	stride     uint64
	untilFound bool
	html       string
	shrink     bool
}

func newSim() *cobra.Command {
	var s simFlags
	c := &cobra.Command{
		Use: "sim", Short: "Run the broker in a deterministic simulation and check its invariants", Args: cobra.NoArgs,
		Example: `  troupe sim --seed 4711 --trace
  troupe sim --seeds 20000 --jobs 2
  troupe sim --nodes 3 --seeds 1000
  troupe sim --racks --seeds 100
  troupe sim --queues --seeds 1000
  troupe sim --lasting --seeds 100
  troupe sim --greedy --seeds 100
  troupe sim --queues --tiers --lasting --seeds 100
  troupe sim --swarm --seeds 1000
  troupe sim --mutants
  troupe sim --mutants --full --json`,
		RunE: s.run,
	}
	f := c.Flags()
	f.Uint64Var(&s.seed, "seed", 0, "run this seed")
	f.Uint64Var(&s.seeds, "seeds", 0, "run this many seeds")
	f.Uint64Var(&s.first, "first-seed", 0, "the first seed of --seeds")
	f.IntVar(&s.jobs, "jobs", 1, "run seeds in this many processes")
	f.IntVar(&s.nodes, "nodes", 1, fmt.Sprintf("simulate clusters of this many nodes, 1 to %d", sim.NodesMax))
	f.BoolVar(&s.racks, "racks", false, "simulate clusters in three racks, and lose each rack; without --nodes, each seed draws their size")
	f.BoolVar(&s.queues, "queues", false, "simulate share groups and their workers; without --nodes, each seed draws one node or three")
	f.BoolVar(&s.lasting, "lasting", false,
		"simulate full disks, sick disks and cut links that stay; without --nodes, each seed draws 1, 3 or 5 nodes")
	f.BoolVar(&s.teams, "teams", false, "add a budget that fills up, and a user who is blocked")
	f.BoolVar(&s.greedy, "greedy", false,
		"add a client that takes all the memory it can get; alone it also bounds the other clients' waits")
	f.BoolVar(&s.migration, "migration", false,
		"simulate the upgrade of old data, and kill the leader that migrates it; without --nodes, each seed draws 1 to 5 nodes")
	f.BoolVar(&s.swarm, "swarm", false,
		"let each seed draw a mix of features and faults; flags such as --racks and --tiers each force one")
	f.BoolVar(&s.trace, "trace", false, "print what happens in the seed")
	f.BoolVar(&s.messages, "messages", false, "with --trace: every message between actors, too")
	f.BoolVar(&s.json, "json", false, "print the results of --seed, --seeds or --mutants as JSON")
	f.StringVar(&s.html, "html", "", "draw the seed's timeline into this file")
	f.BoolVar(&s.shrink, "shrink", false, "make a failing seed smaller and store it in sim/testdata, where the long tests run it")
	f.BoolVar(&s.mutants, "mutants", false, "inject known bugs one at a time, and check that each is detected")
	f.BoolVar(&s.full, "full", false, "with --mutants: try all seeds from 0 on, rather than the known seed of each bug first")
	f.StringVar(&s.mutant, "mutant", "", "with --mutants: only the one with this name")
	f.BoolVar(&s.links, "links", false, "with --seeds: simulate only a link between two nodes")
	f.BoolVar(&s.tiers, "tiers", false, "simulate an object store; alone it chooses among the seeds of --seeds")
	f.StringVar(&s.plant, "plant", "", "with --seed or --seeds: plant the bug with this name")
	f.BoolVar(&s.work, "work", false, "print an outcome for each seed")
	f.Uint64Var(&s.stride, "stride", 1, "with --work: from one seed to the next")
	f.BoolVar(&s.untilFound, "until-found", false, "with --work: end with the first failure")
	f.StringVar(&s.regression, "regression", "", "with --work: run this stored scenario")
	f.IntVar(&s.part, "part", 0, "with --mutants: only this share of them, from 1")
	f.IntVar(&s.parts, "parts", 0, "with --part: the number of shares")
	for _, hidden := range []string{"work", "stride", "until-found", "regression", "part", "parts"} {
		_ = f.MarkHidden(hidden) // it fails only for a flag that does not exist
	}
	return c
}

func (s *simFlags) run(c *cobra.Command, _ []string) error {
	if s.drawsNodes() && !c.Flags().Changed("nodes") {
		s.nodes = 0
	}
	switch f := c.Flags(); {
	case s.nodes < 0 || s.nodes > sim.NodesMax:
		return usagef("--nodes %d: a simulation has 1 to %d nodes", s.nodes, sim.NodesMax)
	case s.racks && !s.work && f.Changed("nodes") && s.nodes < 3:
		return usagef("--nodes %d: three racks need at least 3 nodes", s.nodes)
	case s.migration && s.lasting:
		return usagef("--lasting leaves no time for the full stop of --migration: give one of the two")
	case s.links && (s.drawsNodes() || s.tiers):
		return usagef("--links has no whole nodes: give it without --swarm, --racks and the other ingredients")
	case s.mutant != "" && !mutant.Exists(s.mutant):
		return usagef("--mutant %s: there is no planted bug of that name; --mutants names them all", s.mutant)
	case s.part > s.parts || (s.parts != 0 && s.part < 1):
		return usagef("--part %d: it must be between 1 and --parts", s.part)
	case s.plant != "" && !mutant.Exists(s.plant):
		return usagef("--plant %s: there is no planted bug of that name; --mutants names them all", s.plant)
	case f.Changed("seeds") && s.seeds == 0:
		return usagef("--seeds 0 runs nothing: write how many seeds to run")
	case !s.work && !f.Changed("seed") && (s.trace || s.html != "" || s.shrink):
		return usagef("--trace, --html and --shrink are for one seed: name it with --seed")
	case s.tiers && !s.drawsNodes() && !f.Changed("seeds"):
		return usagef("--tiers alone chooses among seeds: give it with --seeds, or with --swarm")
	case s.messages && !s.trace:
		return usagef("--messages adds to --trace: give both")
	case f.Changed("seed") && f.Changed("seeds"):
		return usagef("--seed runs one seed: with --seeds, name the first with --first-seed")
	case s.plant != "" && !planted.Built:
		return runWithBugs(c)
	case s.work:
		return s.share().Run(json.NewEncoder(c.OutOrStdout()))
	case s.mutants || s.mutant != "":
		return s.runMutants(c)
	case f.Changed("seeds"):
		return s.runMany(c)
	case s.links:
		return usagef("--links: say how many seeds with --seeds")
	case f.Changed("seed"):
		return s.runOne(c.OutOrStdout())
	}
	return usagef("say what to run: --seed, --seeds or --mutants")
}

// drawsNodes reports whether seeds draw the number of nodes, unless --nodes is given.
func (s *simFlags) drawsNodes() bool {
	return s.swarm || s.racks || s.queues || s.lasting || s.migration || s.teams || s.greedy
}

func (s *simFlags) share() sim.Share {
	share := sim.Share{First: s.first, Seeds: s.seeds, Stride: s.stride, Nodes: s.nodes, Links: s.links, Swarm: s.swarm,
		Plant: s.plant, Regression: s.regression, UntilFound: s.untilFound}
	if s.tiers && !s.drawsNodes() {
		return share.OnlyTiers()
	}
	for ingredient, isForced := range map[sim.Mix]bool{sim.WithRacks: s.racks, sim.WithQueues: s.queues,
		sim.WithLastingFault: s.lasting, sim.WithTiers: s.tiers, sim.WithMigration: s.migration,
		sim.WithTeams: s.teams, sim.WithGreedy: s.greedy} {
		if isForced {
			share.Forced |= ingredient
		}
	}
	return share
}

// runOne runs one seed and prints the result.
func (s *simFlags) runOne(out io.Writer) error {
	planted.Select(s.plant)
	scenario := s.share().Draw(s.seed)
	var o sim.Options
	if s.trace {
		o.Trace = func(line string) { fmt.Fprintln(out, line) }
		o.Messages = s.messages
		described, _ := json.MarshalIndent(scenario, "", "  ")
		fmt.Fprintln(out, string(described))
	}
	page := timeline.New("troupe sim" + s.seedFlags())
	if print := o.Trace; s.html != "" {
		o.Trace = func(line string) {
			page.Line(line)
			if print != nil {
				print(line)
			}
		}
	}
	outcome := sim.Run(scenario, o).Outcome(s.seed)
	if s.html != "" {
		page.What = outcome.Failure
		if err := writeTimeline(page, s.html); err != nil {
			return err
		}
	}
	if s.shrink && outcome.Failure != "" {
		if err := storeRegression(out, scenario); err != nil {
			return err
		}
	}
	switch {
	case s.json:
		if err := json.NewEncoder(out).Encode(outcome); err != nil {
			return err
		}
	case outcome.Failure == "":
		fmt.Fprintf(out, "seed %d: every invariant held: %d batches acknowledged, %d read, hash %s\n", s.seed, outcome.Acked, outcome.Read, outcome.Hash)
	default:
		fmt.Fprintf(out, "seed %d: %s\nrun it again with: troupe sim%s --trace\n", s.seed, outcome.Failure, s.seedFlags())
	}
	if outcome.Failure != "" {
		return errReported
	}
	return nil
}

// seedFlags returns the flags that run the seed again.
func (s *simFlags) seedFlags() string {
	flags := ""
	for _, flag := range s.share().WorldFlags() {
		flags += " " + flag
	}
	if s.nodes > 1 || (s.nodes == 1 && s.drawsNodes()) {
		flags += fmt.Sprintf(" --nodes %d", s.nodes)
	}
	return flags + fmt.Sprintf(" --seed %d", s.seed)
}

func writeTimeline(page *timeline.Timeline, path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(page.Write(f), f.Close())
}

// shrinkBudget is how long a failing scenario is shrunk.
const shrinkBudget = 30 * time.Second

// storeRegression shrinks a failing scenario and stores it as a regression.
func storeRegression(out io.Writer, s *sim.Scenario) error {
	small, found := sim.Shrink(s, shrinkBudget)
	r := sim.Regression{Invariant: found.Violation.Name, Found: found.Violation.Error(), Scenario: small}
	path, err := r.Store("sim/testdata")
	if err == nil {
		fmt.Fprintf(out, "%d faults and %d clients are left: %s\n", len(small.Faults), len(small.Clients), path)
	}
	return err
}

// workerCommand returns the command of a worker process.
func workerCommand() ([]string, error) {
	program, err := os.Executable()
	return []string{program, "sim", "--work"}, err
}

// runMany runs many seeds in several processes.
func (s *simFlags) runMany(c *cobra.Command) error {
	command, err := workerCommand()
	if err != nil {
		return err
	}
	bar := progressbar.DefaultSilent(int64(s.seeds))
	if term.IsTerminal(int(os.Stderr.Fd())) {
		bar = progressbar.Default(int64(s.seeds), "seeds")
	}
	total, err := sim.RunSeeds(c.Context(), command, s.share(), max(s.jobs, 1), func(o sim.Outcome) {
		_ = bar.Add(1)
		if o.Failure != "" {
			_ = bar.Clear()
			if !s.json {
				fmt.Fprintf(c.OutOrStdout(), "seed %d: %s\n", o.Seed, o.Failure)
			}
		}
	})
	_ = bar.Finish()
	if s.json {
		err = errors.Join(err, json.NewEncoder(c.OutOrStdout()).Encode(&total))
	} else {
		fmt.Fprintln(c.OutOrStdout(), &total)
	}
	if err == nil && len(total.Failed) > 0 {
		err = errReported
	}
	return err
}

// programWithBugs builds this program with the planted bugs. remove deletes it.
func programWithBugs(c *cobra.Command) (program string, remove func(), err error) {
	if planted.Built {
		program, err = os.Executable()
		return program, func() {}, err
	}
	into, err := os.MkdirTemp("", "troupe-mutants-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(into) }
	program, err = mutant.Build(c.Context(), into)
	if err != nil {
		remove()
	}
	return program, remove, err
}

// runWithBugs runs this same command in a program with the planted bugs.
func runWithBugs(c *cobra.Command) error {
	program, remove, err := programWithBugs(c)
	if err != nil {
		return err
	}
	defer remove()
	again := exec.CommandContext(c.Context(), program, os.Args[1:]...)
	again.Stdin = os.Stdin
	again.Stdout = c.OutOrStdout()
	again.Stderr = c.ErrOrStderr()
	err = again.Run()
	if again.ProcessState != nil && again.ProcessState.Exited() && err != nil {
		return errReported
	}
	return err
}

// mutantSeeds is how many seeds are tried for each planted bug. Most bugs are found within a
// hundred.
const mutantSeeds = 5000

// mutantTimeMax is how long the search for each bug may take without --full. A bug that is found at
// its known seed takes seconds.
const mutantTimeMax = 3 * time.Minute

// runMutants looks for one planted bug after the other.
func (s *simFlags) runMutants(c *cobra.Command) error {
	program, remove, err := programWithBugs(c)
	if err != nil {
		return err
	}
	defer remove()
	jobs := s.jobs
	if !c.Flags().Changed("jobs") {
		jobs = runtime.NumCPU()
	}
	h := mutant.Search{Command: []string{program, "sim", "--work"}, Seeds: mutantSeeds, Jobs: jobs, Full: s.full, Only: s.mutant}
	h.Part = s.part
	h.Parts = s.parts
	if !s.full {
		h.Longest = mutantTimeMax
	}
	if c.Flags().Changed("seeds") {
		h.Seeds = s.seeds
	}
	found, lines := true, json.NewEncoder(c.OutOrStdout())
	err = h.Run(c.Context(), func(v mutant.Verdict) {
		found = found && v.Found
		if s.json {
			_ = lines.Encode(v)
		} else {
			fmt.Fprintln(c.OutOrStdout(), v)
		}
	})
	if err == nil && !found {
		err = errReported
	}
	return err
}
