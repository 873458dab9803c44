//go:build integration

package main

import (
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
)

// asProgram is the variable that has the test binary run main.
const asProgram = "TUTORIALS_MAIN"

var (
	seed     = flag.Uint64("tutorials.seed", 1, "the seed of the inputs")
	patience = flag.Duration("tutorials.patience", time.Minute, "how long an application may stand still with a wrong result")
)

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	m.Run()
}

// The input of a tutorial has four parts, which end at these records.
const (
	// The opening is within the limits of 0.3.0: it spans less than a window, and does not change a
	// row that a stream looks up.
	openingEnd = 200
	backlogEnd = 2400
	// The records up to the upgrade arrive one by one.
	upgradeAt = 2600
	inputEnd  = 3000
)

// topic is an input. The fields name the serializers and the partitioner of feed.py.
type topic struct{ Name, Keys, Values, Partitioner string }

// record is a record for feed.py. A nil Value is a tombstone, and Time is in milliseconds.
type record struct {
	Topic      *topic
	Key, Value any
	Time       int64
}

// tutorial is what the tests know of an application.
type tutorial struct {
	name string
	// reads has the input topics of each service.
	reads map[string][]string
	// outputs are those of the first two versions, and afterReset those that a third adds.
	outputs, afterReset []output
	// draw returns the record with an index, without its time.
	draw func(r *rand.Rand, index int) record
	// batch computes the results of the first records of the input. The step of the second version
	// gets those from the index upgrade on.
	batch func(in []record, upgrade int) results
	// needsOrder is true if 0.3.0 has the right results only on one partition.
	needsOrder bool
}

// input returns the records of about twelve hours, in the order of their times.
func (tut tutorial) input() (all []record) {
	r, now := rand.New(rand.NewPCG(*seed, 0)), time.Date(2024, time.March, 1, 0, 0, 0, 0, time.UTC)
	for i := range inputEnd {
		now = now.Add(time.Second)
		if i >= openingEnd {
			now = now.Add(time.Duration(r.IntN(30)) * time.Second)
		}
		all = append(all, tut.draw(r, i))
		all[i].Time = now.UnixMilli()
	}
	return all
}

// eachTutorial runs a test for all tutorials side by side, on one broker.
func eachTutorial(t *testing.T, test func(*run)) {
	python := servers.ConfluentPython(t)
	addr, url := broker.ServeKafkaAndRegistry(t, map[string]string{"log.retention.ms": "-1"})
	registry, err := schema.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for _, tut := range tutorials(registry) {
		all.Go(func() { t.Run(tut.name, func(t *testing.T) { test(newRun(t, tut, python, addr, url)) }) })
	}
	all.Wait()
}

func TestBacklogKillAndUpgrade(t *testing.T) {
	t.Parallel()
	eachTutorial(t, func(r *run) {
		r.createTopics(4)
		r.feed(backlogEnd)
		r.start(os.Args[0], 1)
		r.awaitFirstCommit()
		r.kill()
		r.start(os.Args[0], 1)
		r.compare("after a backlog with a kill")

		r.feedOneByOne((backlogEnd + upgradeAt) / 2)
		r.kill()
		r.start(os.Args[0], 1)
		r.feedOneByOne(upgradeAt)
		r.compare("after live records with a kill")
		r.upgrade()
		r.upgradeWithReset()
	})
}

func TestContinuesTheLastRelease(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	released := buildWithRelease(t, "35025f38")
	eachTutorial(t, func(r *run) {
		r.createTopics(map[bool]int32{true: 1, false: 4}[r.needsOrder])
		r.feed(openingEnd)
		r.start(released, 1)
		r.compare("with 0.3.0")
		r.kill()

		r.feed(upgradeAt)
		r.start(os.Args[0], 1)
		r.compare("on the state of 0.3.0")
		r.upgrade()
	})
}

// upgrade replaces the running version by the second, which finds a backlog.
func (r *run) upgrade() {
	r.stop()
	r.feed(inputEnd)
	r.start(os.Args[0], 2)
	r.compare("after the upgrade")
	r.stop()
	for _, out := range r.outputs {
		if len(r.received[out.topic]) == 0 {
			r.t.Errorf("the input leaves %s empty", out.topic)
		}
	}
}

// upgradeWithReset checks that the third version is refused, and follows the remedy.
func (r *run) upgradeWithReset() {
	if r.afterReset == nil {
		return
	}
	name := services[r.name][0].name
	r.start(os.Args[0], 3)
	select {
	case <-r.ended:
	case <-time.After(*patience):
	}
	if text, _ := os.ReadFile(r.log.Name()); !strings.Contains(string(text), "troupe streams reset "+name) {
		r.t.Fatal("version 3 lacks earlier rows, and is not refused with the remedy")
	}
	if wrong := r.difference(); wrong != "" {
		r.t.Fatalf("after the refusal, %s", wrong)
	}
	if out, err := broker.Command(r.t, "streams", "reset", name, "-b", r.addr).CombinedOutput(); err != nil {
		r.t.Fatalf("%v\n%s", err, out)
	}
	clear(r.received)
	r.outputs = slices.Concat(r.outputs, r.afterReset)
	r.upgradedAt = 0
	r.start(os.Args[0], 3)
	r.compare("after the reset")
	r.stop()
}

// buildWithRelease builds the program in the source of a release, and returns its path.
func buildWithRelease(t *testing.T, commit string) string {
	dir := t.TempDir()
	const script = `set -e
		../releases/source "$1" "$2"
		to=$2/tests/tutorials
		mkdir "$to"
		cp -r schemas ./*.go "$to"
		cp testdata/java.go "$to"
		go -C "$to" build -tags=pebblegozstd,integration -buildvcs=false -o "$2/tutorials" .`
	if out, err := exec.Command("sh", "-c", script, "sh", commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(dir, "tutorials")
}
