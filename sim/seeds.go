package sim

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/links"
	"github.com/troupe-broker/troupe/sim/planted"
)

// Outcome is the result of a seed, as a line of JSON that one process writes and another reads.
type Outcome struct {
	Seed      uint64 `json:"seed"`
	Hash      string `json:"hash,omitempty"`
	Failure   string `json:"failure,omitempty"` // a sentence; empty: every invariant held
	Invariant string `json:"invariant,omitempty"`
	Simulated int64  `json:"simulated_ns"`
	Steps     uint64 `json:"steps"`
	Acked     int    `json:"acked"`
	Read      int    `json:"read"`
	Uploads   int    `json:"uploads,omitempty"`
}

// twinEvery is the number of seeds of which one runs twice. It is a prime, so that processes that
// share the seeds also share these evenly.
const twinEvery = 11

// runDrawn runs the scenario of a seed. Some seeds run twice, and a difference between the two runs
// is reported before anything else.
func runDrawn(s *Scenario) Outcome {
	seed := s.Seed
	r := Run(s, Options{})
	o := r.Outcome(seed)
	if seed%twinEvery == 0 {
		if twin := Run(s, Options{}); twin.Hash != r.Hash {
			o.Failure = fmt.Sprintf("%s (%s) Seed %d has the hashes %016x and %016x.", check.TwinsAgree.Sentence, check.TwinsAgree.Name, seed, r.Hash, twin.Hash)
			o.Invariant = check.TwinsAgree.Name
		}
	}
	return o
}

// RunLinkSeed runs the world of a seed in package links.
func RunLinkSeed(seed uint64) Outcome {
	r := links.Run(seed)
	return Result{Violation: r.Violation, Hash: r.Hash, Simulated: r.Simulated, Steps: r.Steps, Acked: r.Received}.Outcome(seed)
}

// Outcome returns the result as the line for a seed.
func (r Result) Outcome(seed uint64) Outcome {
	o := Outcome{Seed: seed, Hash: fmt.Sprintf("%016x", r.Hash), Simulated: int64(r.Simulated), Steps: r.Steps, Acked: r.Acked, Read: r.Read}
	o.Uploads = r.Uploads
	if r.Violation != nil {
		o.Failure = r.Violation.Error()
		o.Invariant = r.Violation.Name
	}
	return o
}

// Share is the part of many seeds that one process runs: First, First+Stride, and so on.
type Share struct {
	First, Seeds, Stride uint64
	Nodes                int    // of each world; 0 means 1, unless the seeds draw it
	Links                bool   // run the worlds of package links instead
	Forced               Mix    // every world has these ingredients
	Swarm                bool   // each seed draws further ingredients
	Plant                string // the planted bug; empty: none
	// Regression is the file of a stored scenario, which is run instead of the seeds' own; empty:
	// none. Each seed is another order of its events then, and 0 is the stored one.
	Regression string
	// UntilFound ends the share with the first seed that fails.
	UntilFound bool
}

// Run runs the share and writes one outcome a line.
func (s Share) Run(to *json.Encoder) error {
	for n := uint64(0); n < s.Seeds; n++ {
		seed := s.First + n*s.Stride
		stop := watchSteps(func() {
			failure := fmt.Sprintf("Every seed ends. (no-hang) A step of %d does not return.", seed)
			_ = to.Encode(Outcome{Seed: seed, Failure: failure, Invariant: "no-hang"})
			os.Exit(0)
		})
		o := s.runSeed(seed)
		stop()
		if err := to.Encode(o); err != nil {
			return err
		}
		if s.UntilFound && o.Failure != "" {
			return nil
		}
	}
	return nil
}

// runSeed runs one seed.
func (s Share) runSeed(seed uint64) Outcome {
	return withBug(seed, s.Plant, func() Outcome { return s.runWorld(seed) })
}

// withBug runs a world with a planted bug. A panic counts as a failure. A failure that also happens
// without the bug does not count.
func withBug(seed uint64, bug string, world func() Outcome) (o Outcome) {
	planted.Select(bug)
	defer planted.Select("")
	defer func() {
		if p := recover(); p != nil {
			o = Outcome{Seed: seed, Failure: fmt.Sprintf("Nothing panics. (no-panic) %v", p), Invariant: "no-panic"}
		}
	}()
	o = world()
	if o.Failure == "" || bug == "" {
		return o
	}
	planted.Select("")
	if clean := world(); clean.Failure != "" { // not the planted bug's failure
		o.Failure = ""
	}
	return o
}

func (s Share) runWorld(seed uint64) Outcome {
	if s.Regression != "" {
		return runRegression(s.Regression, seed)
	}
	if s.Links {
		return RunLinkSeed(seed)
	}
	return runDrawn(s.Draw(seed))
}

// Draw makes the scenario of a seed. A single ingredient has worlds that explore it in depth.
func (s Share) Draw(seed uint64) *Scenario {
	switch {
	case s.Swarm:
		return DrawSwarm(seed, s.Nodes, s.Forced|DrawMix(seed, s.Nodes)).addDiskBudgets()
	case s.Forced == 0:
		return DrawCluster(seed, s.Nodes)
	case s.Forced == WithRacks:
		return DrawRacks(seed, s.Nodes)
	case s.Forced == WithLastingFault:
		return DrawLasting(seed, s.Nodes)
	case s.Forced == WithQueues:
		return DrawQueues(seed, s.Nodes)
	case s.Forced == WithGreedy:
		return DrawGreedy(seed, s.Nodes)
	}
	return DrawSwarm(seed, s.Nodes, s.Forced|WithPassingFaults)
}

// WorldFlags returns the flags of troupe sim that choose the share's ingredients.
func (s Share) WorldFlags() (flags []string) {
	if s.Swarm {
		flags = append(flags, "--swarm")
	}
	for _, name := range s.Forced.names() {
		flags = append(flags, "--"+name)
	}
	return flags
}

// runRegression runs a stored scenario in one of its orders.
func runRegression(path string, order uint64) Outcome {
	r, err := LoadRegression(os.DirFS(filepath.Dir(path)), filepath.Base(path))
	if err != nil {
		return Outcome{Failure: err.Error(), Invariant: "no-such-file"}
	}
	r.Scenario.Order += order
	return Run(r.Scenario, Options{}).Outcome(r.Scenario.Seed)
}

// RunProcess runs the share in a process of its own and calls each with every outcome. The process
// is started as command with the share's flags.
func (s Share) RunProcess(ctx context.Context, command []string, each func(Outcome)) error {
	args := append(slices.Clone(command[1:]), "--first-seed", strconv.FormatUint(s.First, 10), "--seeds", strconv.FormatUint(s.Seeds, 10),
		"--stride", strconv.FormatUint(s.Stride, 10), "--plant", s.Plant, "--regression", s.Regression, "--nodes", strconv.Itoa(s.Nodes))
	if s.Links {
		args = append(args, "--links")
	}
	args = append(args, s.WorldFlags()...)
	if s.UntilFound {
		args = append(args, "--until-found")
	}
	child := exec.CommandContext(ctx, command[0], args...)
	child.Env = append(os.Environ(), "GOGC=800", "GOMAXPROCS=1")
	child.Stderr = os.Stderr
	lines, err := child.StdoutPipe()
	if err != nil {
		return err
	}
	if err := child.Start(); err != nil {
		return fmt.Errorf("starting a process for seeds: %w", err)
	}
	scanner := bufio.NewScanner(lines)
	scanner.Buffer(nil, 1<<20)
	for scanner.Scan() {
		var o Outcome
		err = json.Unmarshal(scanner.Bytes(), &o)
		if err != nil {
			break
		}
		each(o)
	}
	err = errors.Join(err, scanner.Err(), child.Wait())
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// Totals sums up many seeds.
type Totals struct {
	Seeds     int           `json:"seeds"`
	Failed    []Outcome     `json:"failed"`
	Simulated time.Duration `json:"simulated_ns"`
	Took      time.Duration `json:"took_ns"`
	// Tiered counts the seeds that have uploaded records.
	Tiered int `json:"tiered"`
}

// Add counts an outcome.
func (t *Totals) Add(o Outcome) {
	t.Seeds++
	t.Simulated += time.Duration(o.Simulated)
	if o.Uploads > 0 {
		t.Tiered++
	}
	if o.Failure != "" {
		t.Failed = append(t.Failed, o)
	}
}

// String returns the line that scripts read.
func (t *Totals) String() string {
	return fmt.Sprintf("seeds=%d failures=%d simulated=%s seeds/min=%.0f tiered=%d", t.Seeds, len(t.Failed), t.Simulated.Round(time.Second),
		float64(t.Seeds)/max(t.Took.Minutes(), 1e-9), t.Tiered)
}

// RunSeeds runs a share's seeds in several processes. It calls each with every outcome, one at a
// time.
func RunSeeds(ctx context.Context, command []string, all Share, jobs int, each func(Outcome)) (Totals, error) {
	total := Totals{Failed: []Outcome{}}
	began := time.Now()
	outcomes := make(chan Outcome, 64)
	ended := make(chan error, jobs)
	for j := range uint64(jobs) {
		share := all
		share.First = all.First + j*max(all.Stride, 1)
		share.Seeds = (all.Seeds + uint64(jobs) - 1 - j) / uint64(jobs)
		share.Stride = uint64(jobs) * max(all.Stride, 1)
		go func() { ended <- share.RunProcess(ctx, command, func(o Outcome) { outcomes <- o }) }()
	}
	var err error
	for running := jobs; running > 0; {
		select {
		case o := <-outcomes:
			total.Add(o)
			each(o)
		case e := <-ended:
			err = errors.Join(err, e)
			running--
		}
	}
	for len(outcomes) > 0 {
		o := <-outcomes
		total.Add(o)
		each(o)
	}
	slices.SortFunc(total.Failed, func(a, b Outcome) int { return int(int64(a.Seed) - int64(b.Seed)) })
	total.Took = time.Since(began)
	return total, err
}
