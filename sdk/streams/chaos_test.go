//go:build integration

package streams_test

import (
	"context"
	"hash/crc64"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// TestStreamsUnderChaos has input arrive while brokers fail, and while copies pause, stop and are
// cut off. At the same time copies crash, and keep their disks, lose them, or lose what is not
// synced, and single requests are late. Half of the seeds have standbys.
func TestStreamsUnderChaos(t *testing.T) {
	plan := chaos.Plan{Seeds: 2, Faults: 3, Longest: 11 * time.Second, Kinds: []chaos.Fault{
		chaos.Kill, chaos.PowerCut, chaos.Pause, chaos.Partition, chaos.SlowDisk, chaos.ResetClients, chaos.KillAll, chaos.CutOffClients,
		chaos.KillCopy, chaos.PauseCopy, chaos.PauseCopy, chaos.CutOffCopy, chaos.StopCopy}}
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		seed := crc64.Checksum([]byte(t.Name()), crc64.MakeTable(crc64.ISO))
		random, disks := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
		const pause = 700 * time.Millisecond
		w := newWorkload("app", random, int(time.Duration(plan.Faults)*plan.Longest/pause))
		w.createTopics(c.Client)
		f := &fleet{config: streams.Config{Standbys: random.IntN(2)}}
		f.topology = func(me *chaos.Copy) *streams.Topology {
			return workloadTopology("app", func() { _ = me.Do(func() {}) })
		}
		f.afterCrash = func(disk *vfs.MemFS) (left *vfs.MemFS) {
			c.Do(func() {
				left = vfs.NewCrashableMem()
				if fate := disks.IntN(4); fate < 3 {
					left = copyDisk(disk, 50*fate)
				}
			})
			return left
		}
		ctx, calm := context.WithCancel(t.Context())
		f.options = slowConn{write: delayRequests(ctx, rand.New(rand.NewPCG(seed, 5)))}.options
		f.start(c, 3)

		var crashes sync.WaitGroup
		for number := 1; number <= 3; number++ {
			crashes.Go(func() { crashAndRestart(ctx, f, number, rand.New(rand.NewPCG(seed, uint64(1+number)))) })
		}
		w.write(c.Client, pause)
		calm()
		crashes.Wait()
		c.Heal()
		w.check(t, c.Client, f.StopAll)
		time.Sleep(heartbeatDelay) // a killed copy's request may still be held back
	})
}

// heartbeatDelay is the longest delay of a request.
const heartbeatDelay = 10 * time.Second

// delayRequests holds some requests back until ctx ends. A late heartbeat leaves a copy at work
// that has lost its tasks. A late commit is still open when its task moves.
func delayRequests(ctx context.Context, random *rand.Rand) func([]byte) time.Duration {
	var mu sync.Mutex
	return func(request []byte) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		switch key := keyOf(request); {
		case ctx.Err() != nil:
		case key == kmsg.Heartbeat && random.IntN(100) == 0:
			return heartbeatDelay
		case key == kmsg.EndTxn && random.IntN(6) == 0, key == kmsg.TxnOffsetCommit && random.IntN(20) == 0:
			return time.Duration(random.Int64N(int64(2 * time.Second)))
		}
		return 0
	}
}

// crashAndRestart kills a copy until ctx ends. It is down for less than the session timeout, or for
// more.
func crashAndRestart(ctx context.Context, f *fleet, number int, random *rand.Rand) {
	waitUpTo := func(limit time.Duration) bool {
		select {
		case <-time.After(time.Duration(random.Int64N(int64(limit)))):
			return true
		case <-ctx.Done():
			return false
		}
	}
	for waitUpTo(32 * time.Second) {
		f.Kill(number)
		if waitUpTo(time.Second << (3 * random.IntN(2)) * 3 / 2) {
			f.Start(number)
		}
	}
}
