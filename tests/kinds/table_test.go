//go:build integration

package kinds

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	kindNames      = flag.String("kinds", "", "run only these kinds, separated by commas")
	operationNames = flag.String("operations", "", "run or draw only these operations, separated by commas")
	firstSeed      = flag.Uint64("first-seed", 1, "the seed of the table, and of the first sequence")
	seeds          = flag.Int("seeds", 0, "the number of sequences; with TROUPE_FULL=all, 50 by default")
	atOnce         = flag.Int("at-once", 2, "the number of operations or sequences that run at the same time")
	patience       = flag.Duration("patience", 90*time.Second, "how long to wait for a state")
	copyUsers      = flag.Bool("copy-users", true, "let mirrors copy users")
	update         = flag.Bool("update", false, "write "+pagePath)
)

// TestTable runs all kinds together through each operation, and compares the result with the page.
func TestTable(t *testing.T) {
	kinds, operations := chosenKinds(t), chosenOperations(t)
	runs := make([]*run, len(operations))
	sideBySide(len(operations), func(i int) {
		i = len(operations) - 1 - i // the longest are last in the list
		t.Run(operations[i].name, func(t *testing.T) {
			runs[i] = newRun(t, *firstSeed+uint64(i), kinds)
			runs[i].perform(operations[i])
		})
	})
	page, err := os.ReadFile(pagePath)
	must(t, err)
	result := table{kinds, operations, make([][]cell, len(runs))}
	for i, r := range runs {
		if r == nil { // -run has left it out
			result.columns[i] = storedColumn(string(page), kinds, operations[i].name)
			continue
		}
		for _, w := range r.runners {
			result.columns[i] = append(result.columns[i], w.cell)
		}
	}
	t.Log("\n" + result.cells())
	switch {
	case t.Failed() || *kindNames+*operationNames != "":
	case *update && !slices.Contains(runs, nil):
		must(t, os.WriteFile(pagePath, []byte(result.page()), 0o644))
	case string(page) != result.page():
		t.Errorf("%s is stale: run the whole test with -update", pagePath)
	}
}

// TestSequences draws three operations from each seed. The seed also chooses the nodes that they
// affect, but not the timing.
func TestSequences(t *testing.T) {
	count := *seeds
	if count == 0 && os.Getenv("TROUPE_FULL") == "all" {
		count = 50
	}
	if count == 0 {
		t.Skip("a long test: run it with -seeds 50")
	}
	kinds, operations := chosenKinds(t), chosenOperations(t)
	sideBySide(count, func(i int) {
		seed := *firstSeed + uint64(i)
		sequence, name := drawSequence(seed, operations), fmt.Sprint("seed=", seed)
		for _, op := range sequence {
			name += "-" + op.name
		}
		t.Run(name, func(t *testing.T) { newRun(t, seed, kinds).perform(sequence...) })
	})
}

func drawSequence(seed uint64, from []operation) (sequence []operation) {
	chance := rand.New(rand.NewPCG(seed, 0))
	for len(sequence) < 3 && len(from) > 0 {
		op := from[chance.IntN(len(from))]
		sequence = append(sequence, op)
		if op.raisesLevel {
			from = slices.DeleteFunc(slices.Clone(from), func(next operation) bool { return next.needsLastLevel })
		}
	}
	return sequence
}

// TestPlantedLoss shows that each kind's check, which has just passed, fails after a loss and
// keeps failing.
func TestPlantedLoss(t *testing.T) {
	r := newRun(t, *firstSeed, chosenKinds(t))
	defer r.stopClients()
	r.setUp(nil)
	r.stopClients()
	r.each("planting", func(w *runner, ctx context.Context) error {
		return callWithin(ctx, *patience, w.work.plantLoss)
	})
	r.each("starting", (*runner).connect)
	r.each("after a planted loss", func(w *runner, ctx context.Context) error {
		err := poll(ctx, 8*time.Second, w.work.check)
		if err == nil {
			return errors.New("its check passes")
		}
		t.Logf("%s: %v", w.name, err)
		return nil
	})
}

// sideBySide calls a function with each number below count, for -at-once numbers at a time.
func sideBySide(count int, call func(int)) {
	var calls sync.WaitGroup
	turns := make(chan struct{}, max(*atOnce, 1))
	for i := range count {
		turns <- struct{}{}
		calls.Go(func() {
			defer func() { <-turns }()
			call(i)
		})
	}
	calls.Wait()
}

func chosenKinds(t *testing.T) []kind {
	kinds := choose(t, allKinds, *kindNames, func(k kind) string { return k.name })
	for _, k := range kinds {
		if k.setUp != nil {
			k.setUp(t)
		}
	}
	return kinds
}

func chosenOperations(t *testing.T) []operation {
	return choose(t, allOperations, *operationNames, func(op operation) string { return op.name })
}

// choose returns the named items, or all without names.
func choose[T any](t *testing.T, all []T, names string, nameOf func(T) string) (chosen []T) {
	if names == "" {
		return all
	}
	var known []string
	for _, item := range all {
		known = append(known, nameOf(item))
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.Index(known, name)
		if i < 0 {
			t.Fatalf("%q is not one of %v", name, known)
		}
		chosen = append(chosen, all[i])
	}
	return chosen
}
