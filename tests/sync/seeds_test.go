//go:build integration

package sync

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seedCount = flag.Uint64("seeds", 2, "the number of seeds for each source")
	targetSet = flag.String("targets", "postgres,mysql,iceberg", "the targets of each seed; mariadb is one too")
	shrinkFor = flag.Duration("shrink", 0, "the time in which to shorten a failing script")
)

// The steps of a script that are no statements.
const (
	stepStart      = "-- start"
	stepPause      = "-- pause"
	stepKillSource = "-- kill and start the source"
	stepKillSinks  = "-- kill and start the sinks"
	stepStopSource = "-- kill the source"
	stepStopSinks  = "-- kill the sinks"
	stepCompare    = "-- compare"
)

// stage creates the databases of a seed.
type stage func(t *testing.T) (source *database, targets []*database)

// eachSeed runs a parallel test for each kind of source and each seed.
func eachSeed(t *testing.T, test func(t *testing.T, create stage, script []string)) {
	for _, product := range []string{"postgres", "mysql", "mariadb"} {
		t.Run(product, func(t *testing.T) {
			sources := startServer(t, product)
			var others []server
			for name := range strings.SplitSeq(*targetSet, ",") {
				others = append(others, startServer(t, name))
			}
			create := func(t *testing.T) (source *database, targets []*database) {
				for _, other := range others {
					targets = append(targets, other(t))
				}
				return sources(t), targets
			}
			for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					t.Parallel()
					test(t, create, generate(t, sources(t), seed, surrounding{}))
				})
			}
		})
	}
}

// TestSeedsEndEqual runs generated migrations with kills. All statements have worked without the
// sync, so any that fails here does so because of it. Even seeds have blocks instead of events.
func TestSeedsEndEqual(t *testing.T) {
	eachSeed(t, func(t *testing.T, create stage, script []string) {
		hasBlocks := strings.ContainsAny(t.Name()[len(t.Name())-1:], "02468")
		checkScript(t, script, func(t *testing.T) *pipeline {
			source, targets := create(t)
			if hasBlocks {
				source.source = append(source.source, format(tablesync.Blocks))
			}
			return newPipeline(t, source, targets...)
		})
	})
}

// checkScript replays a script, and shortens it if it fails.
func checkScript(t *testing.T, script []string, create func(*testing.T) *pipeline) {
	done, err := replay(create(t), script, true, patience)
	if err == nil {
		return
	}
	short := shrink(script[:done], time.Now().Add(*shrinkFor), func(steps []string) (fails bool) {
		t.Run("shrink", func(t *testing.T) {
			_, err := replay(create(t), steps, false, patience/4)
			fails = err != nil
		})
		return fails
	})
	t.Errorf("%v\nscript:\n%s", err, describe(short))
}

// describe leaves out the writes of a long script.
func describe(script []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(script), func(step string) bool {
		isWrite := strings.Contains(step, ") VALUES (") || strings.Contains(step, "id % 9") ||
			strings.HasSuffix(step, "WHERE false")
		return isWrite && len(script) > 30
	}), ";\n")
}

// replay returns the number of steps up to the first failure.
func replay(p *pipeline, script []string, isWhole bool, limit time.Duration) (done int, err error) {
	t, source := p.t, p.source
	for i, step := range script {
		switch step {
		case stepStart:
			p.start()
		case stepPause:
			time.Sleep(time.Duration(i*137%1500) * time.Millisecond)
		case stepKillSource, stepStopSource:
			time.Sleep(time.Duration(i*61%700) * time.Millisecond)
			p.capture.kill()
		case stepKillSinks, stepStopSinks:
			time.Sleep(time.Duration(i*61%700) * time.Millisecond)
			p.sinks.kill()
		case stepCompare:
			source.run(t, "COMMIT")
			err = p.awaitEqual(limit)
		default:
			if refusal := p.execute(step); isWhole && refusal != nil {
				err = fmt.Errorf("%s: %w", step, refusal)
			}
		}
		if step == stepKillSource || step == stepKillSinks {
			p.start()
		}
		if err != nil {
			return i + 1, err
		}
	}
	source.run(t, "COMMIT")
	return len(script), p.finish(limit)
}

// shrink removes ever smaller parts of a script while it still fails.
func shrink(script []string, end time.Time, fails func([]string) bool) []string {
	for size := len(script) / 2; size > 0; size /= 2 {
		for at := 0; at < len(script) && time.Now().Before(end); {
			if shorter := slices.Concat(script[:at], script[min(at+size, len(script)):]); fails(shorter) {
				script = shorter
			} else {
				at += size
			}
		}
	}
	return script
}

func TestShrinkKeepsOnlyTheCause(t *testing.T) {
	got := shrink(strings.Split("abcdefghijklmnopq", ""), time.Now().Add(patience), func(steps []string) bool {
		return slices.Contains(steps, "c") && slices.Contains(steps, "n")
	})
	if !slices.Equal(got, []string{"c", "n"}) {
		t.Errorf("got %q", got)
	}
}
