package disk

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/long"
)

var (
	gp3       = limits{operations: 3000, mib: 125, latency: time.Millisecond, burst: 100 * time.Millisecond}
	smallDisk = limits{operations: 500, mib: 100, latency: 2 * time.Millisecond, burst: 100 * time.Millisecond}

	quietLoad = load{partitions: 3, rate: 200, batch: 15, inFlight: 5}
	bulkLoad  = load{partitions: 12, rate: 1_000_000, batch: 960, inFlight: 10}
)

// smallBatches is a producer with batches of 16 KiB.
func smallBatches(rate int) load { return load{partitions: 100, rate: rate, batch: 15, inFlight: 5} }

func drawLimits(seed uint64) limits {
	r := rand.New(rand.NewPCG(seed, 0))
	return limits{operations: float64(500 + r.IntN(5000)), mib: float64(50 + r.IntN(150)),
		latency: time.Duration(300+r.IntN(2000)) * time.Microsecond,
		burst:   []time.Duration{0, 10, 100, 500}[r.IntN(4)] * time.Millisecond}
}

// measure runs one producer on a new disk.
func measure(t *testing.T, disk limits, l load) *producer {
	c := newCloud(t, disk)
	p := c.produce(l)
	c.run(5*time.Second, 5*time.Second)
	return p
}

func (c *cloud) stats() *Stats { return c.stage.Published(diskAddress).(*Stats) }

func TestMoreLoadNeverLowersTheRate(t *testing.T) {
	for seed := range long.Sample(t, uint64(20), 1) {
		disk, best := drawLimits(seed), 0
		for _, percent := range []int{33, 50, 67, 100, 300} {
			p := measure(t, disk, smallBatches(disk.records()*percent/100))
			if p.delivered() < best*9/10 { // the rate scatters with the checkpoints
				t.Errorf("seed %d, %+v: %v, after %d with less load", seed, disk, p, best)
			}
			best = max(best, min(p.delivered(), p.rate))
		}
	}
}

func TestSmallBatchesKeepUpNearTheLimit(t *testing.T) {
	for _, c := range []struct {
		disk limits
		rate int
		p99  time.Duration
	}{
		{gp3, 42_000, 10 * time.Millisecond},
		{gp3, 63_000, 150 * time.Millisecond},
		{gp3, 84_000, 200 * time.Millisecond},
		{smallDisk, 34_000, 100 * time.Millisecond},
	} {
		if p := measure(t, c.disk, smallBatches(c.rate)); p.percentile(99) > c.p99 || p.delivered() < c.rate*98/100 {
			t.Errorf("%+v: %v", c.disk, p)
		}
	}
}

func TestAQuietTopicStaysQuickBesideBulk(t *testing.T) {
	for seed := range long.Sample(t, uint64(20), 2) {
		disk := drawLimits(seed)
		c := newCloud(t, disk)
		c.produce(bulkLoad)
		quiet := c.produce(quietLoad)
		c.run(3*time.Second, 0)
		before := c.stats().Direct.Bytes
		c.run(0, 4*time.Second)
		bulk := int(c.stats().Direct.Bytes-before) / recordBytes / 4
		// The quiet topic takes an operation for each of its rounds, and a page that is not scaled.
		most := min(disk.records(), int(disk.operations-float64(quiet.rate))*256)
		isSlow := quiet.percentile(50) > 25*time.Millisecond || quiet.percentile(99) > 75*time.Millisecond
		if isSlow || bulk < most*85/100 {
			t.Errorf("seed %d, %+v: quiet %v; bulk %v", seed, disk, quiet, bulk)
		}
	}
}

func TestLimitsThatChangeAreLearned(t *testing.T) {
	long.Skip(t)
	c := newCloud(t, gp3)
	p := c.produce(smallBatches(63_000))
	c.run(3*time.Second, 0)
	narrow := gp3
	narrow.mib = 75
	c.setLimits(narrow)
	c.run(8*time.Second, 2*time.Second)
	if p.delivered() < p.rate*98/100 {
		t.Errorf("with fewer bytes: %v", p)
	}
	wide := gp3
	wide.mib = 250
	c.setLimits(wide)
	c.run(35*time.Second, 2*time.Second)
	if p.percentile(99) > 15*time.Millisecond {
		t.Errorf("with more bytes the journal does not take over: %v", p)
	}
}

func TestACheckpointOfManyLogsIsSpread(t *testing.T) {
	c := newCloud(t, gp3)
	p := c.produce(load{partitions: 2000, rate: 20_000, batch: 15, inFlight: 5})
	c.run(3*time.Second, 9*time.Second)
	if s := c.stats(); s.Checkpoints == 0 || p.percentile(99) > 25*time.Millisecond {
		t.Errorf("%d checkpoints: %v", s.Checkpoints, p)
	}
}

// Without operations to spare, small appends to many logs keep to the journal. It does not fill up.
func TestManyLogsKeepUpWithFewOperations(t *testing.T) {
	c := newCloud(t, smallDisk)
	p := c.produce(load{partitions: 2000, rate: 15_000, batch: 15, inFlight: 5})
	c.run(3*time.Second, 15*time.Second)
	if s := c.stats(); s.Checkpoints == 0 || p.percentile(99) > time.Second {
		t.Errorf("%d checkpoints: %v", s.Checkpoints, p)
	}
}

func TestALightLoadOnManyLogsLeavesNothingToTheKernel(t *testing.T) {
	c := newCloud(t, smallDisk)
	p := c.produce(load{partitions: 2000, rate: 4400, batch: 15, inFlight: 5})
	c.writeBackAll()
	c.run(3*time.Second, 100*time.Second)
	if s := c.stats(); s.Checkpoints == 0 || s.Direct.Files > 0 || p.percentile(99) > 60*time.Millisecond {
		t.Errorf("%d checkpoints and %d direct syncs: %v", s.Checkpoints, s.Direct.Files, p)
	}
	t.Log(p)
}

// The cloud's batches shrink to almost nothing.
func TestTheJournalCompressesOnlyWhenBytesAreShort(t *testing.T) {
	for _, want := range []struct {
		level message.Level
		rate  int
		packs bool
	}{{message.Level8, 84_000, true}, {message.Level8, 20_000, false}, {message.FloorLevel, 84_000, false}} {
		c := newCloud(t, gp3)
		c.setLevel(want.level)
		p := c.produce(smallBatches(want.rate))
		c.run(4*time.Second, 0)
		before := c.stats().SyncedBytes()
		c.run(0, 2*time.Second)
		packs := c.stats().SyncedBytes()-before < int64(p.acked*recordBytes/2)
		if packs != want.packs || (packs && p.percentile(99) > 30*time.Millisecond) {
			t.Errorf("%+v: it packs: %v; %v", want, packs, p)
		}
	}
}

func TestTheBudgetThatIsUsedUpIsNamed(t *testing.T) {
	for _, want := range []struct {
		disk  limits
		load  load
		limit plan.Limit
	}{
		{gp3, smallBatches(20_000), plan.NoLimit},
		{gp3, bulkLoad, plan.BytesLimit},
		{gp3, smallBatches(100_000), plan.OperationsLimit},
		{gp3, load{partitions: 100, rate: 1_000_000, batch: 15, inFlight: 10}, plan.BytesLimit},
		{smallDisk, load{partitions: 300, rate: 1_000_000, batch: 15, inFlight: 10}, plan.OperationsLimit},
	} {
		c := newCloud(t, want.disk)
		busy := c.produce(want.load)
		c.produce(quietLoad)
		c.run(11*time.Second, 0)
		s := c.stats()
		got := s.Usage.Last
		if got.Limit != want.limit || s.IsShared(c.world.Now()) != (want.limit != plan.NoLimit) {
			t.Errorf("%+v: %+v", want, s.Usage)
			continue
		}
		if got.Limit != plan.NoLimit && (got.Topics[0].Topic != busy.logs[0].id.Topic || got.Topics[0].Share < 0.9) {
			t.Errorf("%+v: the topics are %+v", want, got.Topics)
		}
	}
}
