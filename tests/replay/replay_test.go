//go:build integration

// Package replay tests that the result of a stream application depends on its records, and not on
// when they are read. A seed gives a topology, its inputs and its codecs. The application runs on
// a real broker: live, as a backlog and after a reset, on one partition and on several. The result
// of every step must equal that of a batch computation over the inputs in the order of their times.
//
// The generator leaves out what the records do not determine: a step that depends on order gets no
// two records with the same key and time, and no record is out of order by more than a grace.
// In a test of its own, such a step follows a timer or OnClose. Results can differ there, since a
// quiet task holds its results back, but only if the application reports it.
//
//	go test -tags integration ./tests/replay -replay.first 100 -replay.seeds 500 -timeout 1h
//	go test -tags integration ./tests/replay -replay.first 17 -replay.seeds 1 \
//		-run '/backlog-on-4' -replay.inputs
package replay

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

var (
	firstSeed  = flag.Uint64("replay.first", 1, "the first seed")
	seedCount  = flag.Uint64("replay.seeds", 0, "the number of seeds; 0: as TROUPE_FULL chooses")
	onlyKinds  = flag.String("replay.kinds", "", "the kinds of steps to draw from, with commas; empty: all")
	showInputs = flag.Bool("replay.inputs", false, "print the inputs of a failure")
	patience   = flag.Duration("replay.patience", time.Minute, "how long an application may stand still with a wrong result")
)

const (
	// seedsInCI is the size of the sample. It has every kind of step.
	seedsInCI = 7
	// runsAtOnce is how many runs share the broker. They mostly wait for commits.
	runsAtOnce = 10
)

func TestResultsEqualTheBatch(t *testing.T) {
	only := strings.FieldsFunc(*onlyKinds, func(r rune) bool { return r == ',' })
	runSeeds(t, long.Sample[uint64](t, 3*seedsInCI, 3), func(seed uint64) (*plan, []mode) {
		p := generate(seed, only)
		return p, []mode{{false, 1}, {true, 1}, {false, p.partitions}, {true, p.partitions}}
	})
}

func TestHeldResultsAreInTurnOrReported(t *testing.T) {
	runSeeds(t, long.Sample(t, uint64(len(kindsInTime)), 3), func(seed uint64) (*plan, []mode) {
		p := generateHeld(seed)
		return p, []mode{{true, p.partitions}}
	})
}

// runSeeds checks the plans of some seeds, each in its modes. The flags can choose other seeds.
func runSeeds(t *testing.T, count uint64, draw func(seed uint64) (*plan, []mode)) {
	addr, url := broker.ServeKafkaAndRegistry(t, map[string]string{"log.retention.ms": "-1"})
	registry, err := schema.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	var runs sync.WaitGroup
	defer runs.Wait()
	slots := make(chan struct{}, runsAtOnce)
	for i := range cmp.Or(*seedCount, count) {
		p, modes := draw(*firstSeed + i)
		for _, m := range modes {
			slots <- struct{}{}
			runs.Go(func() {
				defer func() { <-slots }()
				name := fmt.Sprintf("seed-%d-%v", p.seed, m)
				t.Run(name, func(t *testing.T) { newRun(t, addr, registry, name, p, m).check() })
			})
		}
	}
}

func TestSampleHasEveryKindOfStep(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(seedsInCI) {
		for _, kind := range generate(seed+1, nil).kinds {
			drawn[kind] = true
		}
	}
	for _, k := range kinds {
		if !drawn[k.name] {
			t.Errorf("none of the first %d seeds has a step of the kind %s", seedsInCI, k.name)
		}
	}
}
