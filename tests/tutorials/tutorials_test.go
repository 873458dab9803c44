//go:build integration

package main

import (
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/releases/archive"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/transport/freeport"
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
	// The opening is the input of the fixture. It spans less than a window, and does not change a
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
}

// input returns the records of about twelve hours, in the order of their times.
func (tut tutorial) input(seed uint64) (all []record) {
	r, now := rand.New(rand.NewPCG(seed, 0)), time.Date(2024, time.March, 1, 0, 0, 0, 0, time.UTC)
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

// site is a broker with a registry, on which all tutorials run.
type site struct {
	addr, registry string
	// dir has the broker's directory, and one for the stores of each tutorial.
	dir string
	// seed determines the inputs.
	seed uint64
}

func startSite(t *testing.T, dir string, seed uint64) site {
	registry, err := freeport.Find(1)
	if err != nil {
		t.Fatal(err)
	}
	b := broker.New(t, filepath.Join(dir, "data"), "--registry", registry[0], "--set=log.retention.ms=-1",
		"--set=offsets.retention.minutes=52560000", "--set=log.cleaner.delete.retention.ms=3153600000000",
		"--set=group.initial.rebalance.delay.ms=0")
	b.Start()
	return site{addr: b.Addr, registry: "http://" + registry[0], dir: dir, seed: seed}
}

// eachTutorial runs a test for all tutorials side by side.
func (s site) eachTutorial(t *testing.T, test func(*run)) {
	python := servers.ConfluentPython(t)
	registry, err := schema.Connect(t.Context(), s.registry)
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for _, tut := range tutorials(registry) {
		all.Go(func() { t.Run(tut.name, func(t *testing.T) { test(newRun(t, tut, python, s)) }) })
	}
	all.Wait()
}

func TestBacklogKillAndUpgrade(t *testing.T) {
	t.Parallel()
	s := startSite(t, t.TempDir(), *seed)
	s.eachTutorial(t, func(r *run) {
		r.createTopics()
		r.followOutputs()
		r.feed(backlogEnd)
		r.start(1)
		r.awaitFirstCommit()
		r.kill()
		r.start(1)
		r.compare("after a backlog with a kill")

		r.feedOneByOne((backlogEnd + upgradeAt) / 2)
		r.kill()
		r.start(1)
		r.feedOneByOne(upgradeAt)
		r.compare("after live records with a kill")
		r.upgrade()
		r.upgradeWithReset()
	})
}

// fixture has a broker's directory and the stores of each tutorial's first version, all from
// release 0.3.0. The applications were killed after they had processed the opening of fixtureSeed.
const fixture, fixtureSeed = "../releases/testdata/35025f38/tutorials", 1

func TestContinuesTheStateOf030(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	s := startSite(t, archive.Unpack(t, fixture), fixtureSeed)
	s.eachTutorial(t, func(r *run) {
		r.fed = openingEnd
		r.followOutputs()
		r.feed(upgradeAt)
		r.start(1)
		r.compare("on the state of 0.3.0")
		r.upgrade()
	})
}

// upgrade replaces the running version by the second, which finds a backlog.
func (r *run) upgrade() {
	r.stop()
	r.feed(inputEnd)
	r.start(2)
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
	r.start(3)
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
	r.start(3)
	r.compare("after the reset")
	r.stop()
}
