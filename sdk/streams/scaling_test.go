//go:build integration

package streams_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// inBubble runs a test with one broker on virtual time, so that it can assert durations.
func inBubble(t *testing.T, test func(t *testing.T, c *chaos.Cluster)) {
	chaos.Run(t, chaos.Plan{Nodes: 1}, test)
}

// took returns how long a function has taken.
func took(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

// keyCount counts the records of each key of the topic "in" into the topic "counts".
func keyCount(*chaos.Copy) *streams.Topology {
	t := streams.NewTopology()
	streams.Count(streams.GroupByKey(streams.From(t, "in", sdk.String(), sdk.String())), "counts").Stream().To("counts")
	return t
}

func wordCountOf(*chaos.Copy) *streams.Topology { return wordCount() }

func awaitOutput(t *testing.T, c *chaos.Cluster, topic, want string) {
	t.Helper()
	wait.Equal(t, time.Minute, want, func() string {
		values := map[string][]string{}
		for _, r := range c.ReadAll(topic) {
			values[string(r.Key)] = append(values[string(r.Key)], string(r.Value))
		}
		return fmt.Sprint(values)
	})
}

func TestNewCopyTakesATaskWhenItHasCaughtUp(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		const rows, allowedLag = 40_000, 10_000
		c.CreateTopic("in", 2)
		records := make([]*kgo.Record, rows)
		for i := range records {
			records[i] = kgo.KeyStringRecord(fmt.Sprint(i), "x")
		}
		c.Write("in", records...)
		f := &fleet{topology: func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			streams.FromTable(topology, "in", "rows", sdk.String(), sdk.String())
			return topology
		}}
		f.options = func(me *chaos.Copy) []kgo.Opt {
			perByte := time.Duration(me.Number()-1) * 50 * time.Microsecond
			return slowConn{read: func(b []byte) time.Duration { return time.Duration(len(b)) * perByte }}.options(me)
		}
		f.start(c, 2).Kill(2)
		f.awaitTasks(t, 1, streams.Active, 2)
		c.AwaitGroup("app")

		f.Start(2)
		warming := took(func() {
			wait.Equal(t, time.Minute, true, func() bool {
				if len(f.tasks(1, streams.Active)) != 2 || len(f.tasks(2, streams.Active)) != 0 {
					t.Fatal("a task has moved before the new copy has caught up")
				}
				warmups := f.tasks(2, streams.Warmup)
				return len(warmups) == 1 && warmups[0].Restored > 0 && warmups[0].ToRestore-warmups[0].Restored <= allowedLag
			})
		})
		moving := took(func() { wait.Equal(t, time.Minute, 1, func() int { return len(f.tasks(2, streams.Active)) }) })
		if warming < 3*time.Second || moving > 2*time.Second {
			t.Errorf("the copy has warmed up for %v, and has had the task %v later", warming, moving)
		}
		f.awaitTasks(t, 1, streams.Active, 1)
		f.awaitTasks(t, 2, streams.Active, 1)
	})
}

// afterWrite is a hook that is called when a broker has stored a record.
type afterWrite func()

func (hook afterWrite) OnProduceRecordUnbuffered(_ *kgo.Record, err error) {
	if err == nil {
		hook()
	}
}

// dieInTransaction counts a key, and has its copy die with the next count in an open transaction.
// It returns that copy's number.
func dieInTransaction(t *testing.T, c *chaos.Cluster, f *fleet, copies int) int {
	var armed atomic.Bool
	dead := make(chan int, 1)
	f.topology = keyCount
	f.options = func(me *chaos.Copy) []kgo.Opt {
		return []kgo.Opt{kgo.WithHooks(afterWrite(func() {
			if armed.Swap(false) {
				f.Kill(me.Number())
				dead <- me.Number()
			}
		}))}
	}
	c.CreateTopic("in", 1)
	c.CreateTopic("counts", 1)
	f.start(c, copies)
	c.Write("in", kgo.KeyStringRecord("a", "x"))
	awaitOutput(t, c, "counts", "map[a:[1]]")
	time.Sleep(2 * time.Second)
	armed.Store(true)
	c.Write("in", kgo.KeyStringRecord("a", "x"))
	return <-dead
}

func TestStandbyTakesOverAfterTheSessionTimeout(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		f := &fleet{config: streams.Config{Standbys: 1}}
		standby := 3 - dieInTransaction(t, c, f, 2)
		f.awaitTasks(t, standby, streams.Standby, 1)
		if waited := took(func() { awaitOutput(t, c, "counts", "map[a:[1 2]]") }); waited > 8*time.Second {
			t.Errorf("the standby has committed %v after the crash", waited)
		}
	})
}

func TestRestartWithItsDirectoryDoesNotWaitForTheSessionTimeout(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		f := &fleet{config: streams.Config{SessionTimeout: 45 * time.Second}}
		f.Start(dieInTransaction(t, c, f, 2))
		if waited := took(func() { awaitOutput(t, c, "counts", "map[a:[1 2]]") }); waited > time.Second {
			t.Errorf("the copy has committed %v after the crash", waited)
		}
	})
}

func TestCopyThatStopsHandsItsTasksOverAtOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 2)
		f := (&fleet{topology: keyCount}).start(c, 2)
		f.awaitTasks(t, 1, streams.Active, 1)
		waited := took(func() {
			f.Stop(2)
			f.awaitTasks(t, 1, streams.Active, 2)
		})
		if waited > 2*time.Second {
			t.Errorf("the task has moved after %v", waited)
		}
	})
}

func TestRollingChangeOfTheTopology(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 2)
		c.CreateTopic("counts", 1)
		var upgraded atomic.Bool
		f := (&fleet{topology: func(me *chaos.Copy) *streams.Topology {
			topology := keyCount(me)
			if upgraded.Load() { // a new part, and a new store in the old one
				in := streams.From(topology, "in", sdk.String(), sdk.String())
				in.Table("last")
				streams.Count(streams.GroupBy(in, "by-value", func(_, value string) string { return value }, sdk.String()), "values")
			}
			return topology
		}}).start(c, 2)
		var counts []int
		write := func(times int) {
			for range times {
				c.Write("in", kgo.KeyStringRecord("a", "x"), kgo.KeyStringRecord("d", "x"))
				counts = append(counts, len(counts)+1)
				time.Sleep(150 * time.Millisecond)
			}
		}
		write(8)
		upgraded.Store(true)
		for number := 1; number <= 2; number++ {
			f.Stop(number)
			f.Start(number)
			write(8)
			awaitOutput(t, c, "counts", fmt.Sprintf("map[a:%v d:%v]", counts, counts))
		}
		f.awaitTasks(t, 1, streams.Active, 2)
		f.awaitTasks(t, 2, streams.Active, 2)
	})
}

func TestTwoCopiesOfOneDirectoryEndOneCopy(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		f := (&fleet{topology: keyCount, mayFail: true}).start(c, 2)
		time.Sleep(time.Second)
		f.StopAll()
		disk := <-f.disks[0]
		<-f.disks[1]
		for i, own := range []*vfs.MemFS{disk, copyDisk(disk, 100)} {
			f.disks[i] <- own
			f.Start(i + 1)
			time.Sleep(100 * time.Millisecond)
		}
		wait.Equal(t, time.Minute, true, func() bool {
			return strings.Contains(f.failures(), "give each an empty one")
		})
		c.Write("in", kgo.KeyStringRecord("a", "x"))
		awaitOutput(t, c, "counts", "map[a:[1]]")
	})
}
