//go:build integration

package streams_test

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// warnings has the messages that a client has logged.
type warnings struct {
	mu       sync.Mutex
	messages []string
}

func (*warnings) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (w *warnings) Log(_ kgo.LogLevel, message string, _ ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.messages = append(w.messages, message)
}

func (w *warnings) count(part string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Count(strings.Join(w.messages, "\n"), part)
}

// tally is an application with one task that counts the records of each key, and has small
// memtables.
type tally struct {
	t       *testing.T
	cluster *embed.Cluster
	log     warnings
	// rounds counts the calls of write.
	rounds int
}

func newTally(t *testing.T) *tally {
	a := &tally{t: t, cluster: embed.Start(t)}
	a.cluster.CreateTopic("keys", 1)
	a.cluster.CreateTopic("counts", 1)
	return a
}

// start runs a copy. files is nil for the machine's file system.
func (a *tally) start(files vfs.FS, dir string) *running {
	a.t.Helper()
	client, err := sdk.Connect(a.t.Context(), strings.Join(a.cluster.Addrs(), ","), kgo.WithLogger(&a.log))
	if err != nil {
		a.t.Fatal(err)
	}
	topology := streams.NewTopology()
	counts := streams.Count(streams.GroupByKey(streams.From(topology, "keys", sdk.String(), sdk.String())), "counts")
	counts.Stream().Filter(func(key string, _ int64) bool { return key == "last" }).To("counts")
	app, err := streams.NewApp(client, "app", topology, streams.Config{Dir: dir, Memory: 8 << 20})
	if err != nil {
		a.t.Fatal(err)
	}
	app.UseFS(files)
	return runApp(a.t, client, app)
}

// write writes new keys of a kilobyte, and then the key "last".
func (a *tally) write(keys int) {
	var records []*kgo.Record
	for i := range keys {
		records = append(records, kgo.KeyStringRecord(fmt.Sprintf("%d %01000d", a.rounds, i), "x"))
	}
	a.cluster.Write("keys", append(records, kgo.KeyStringRecord("last", "x"))...)
	a.rounds++
}

// await waits until each round is counted once.
func (a *tally) await() {
	a.t.Helper()
	var want []int
	for i := range a.rounds {
		want = append(want, i+1)
	}
	wait.Equal(a.t, time.Minute, fmt.Sprintf("map[last:%v]", want), func() string { return byKey(a.cluster, "counts") })
}

func TestARestartWithItsDiskReplaysOnlyTheTail(t *testing.T) {
	t.Parallel()
	a, files := newTally(t), vfs.NewCrashableMem()
	first := a.start(files, "/state")
	a.write(10_000)
	a.await()
	crashed := files.CrashClone(vfs.CrashCloneCfg{})
	first.stop(t)
	for _, restart := range []struct {
		files vfs.FS
		most  int64
	}{{files, 10}, {crashed, 3000}} {
		r := a.start(restart.files, "/state")
		a.write(0)
		a.await()
		if restored := r.Status().Tasks[0].Restored; restored > restart.most {
			t.Errorf("%d offsets were restored, want %d at most", restored, restart.most)
		}
		r.stop(t)
	}
}

func TestADamagedOrDeletedStoreIsRestored(t *testing.T) {
	t.Parallel()
	a, dir := newTally(t), filepath.Join(t.TempDir(), "state")
	first := a.start(nil, dir)
	a.write(100)
	a.await()
	first.stop(t)
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); strings.HasSuffix(path, ".sst") {
			content[10] ^= 1
			return os.WriteFile(path, content, 0o644)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	second := a.start(nil, dir)
	a.write(100)
	a.await()
	wait.Equal(t, time.Minute, 1, func() int { return a.log.count("is damaged") })

	if err := os.Rename(dir, dir+".gone"); err != nil {
		t.Fatal(err)
	}
	wait.Equal(t, time.Minute, 2, func() int { return a.log.count("is damaged") })
	a.write(100)
	a.await()
	if err := a.start(nil, dir).failure(t); err == nil || !strings.Contains(err.Error(), "give each copy its own Config.Dir") {
		t.Errorf("a second copy in the directory has ended with %v", err)
	}
	second.stop(t)
}

func TestAFullDiskPausesAndLosesNothing(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	files := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && full.Load() {
			return syscall.ENOSPC
		}
		return nil
	}))
	a := newTally(t)
	first := a.start(files, "/state")
	fill := func() {
		a.write(0)
		a.await()
		full.Store(true)
		a.write(4000)
		wait.Equal(t, time.Minute, true, func() bool {
			return strings.Contains(fmt.Sprint(first.Health()), syscall.ENOSPC.Error())
		})
	}
	fill()
	wait.Equal(t, time.Minute, true, func() bool { return a.log.count("state directory cannot be used") > 0 })
	full.Store(false)
	a.await()

	fill()
	second := a.start(vfs.NewMem(), "/state")
	if err := second.AwaitRunning(t.Context()); err != nil {
		t.Fatal(err)
	}
	first.stop(t)
	a.await()
	if n := a.log.count("is damaged"); n > 0 {
		t.Errorf("a full disk was taken for damage %d times", n)
	}
}

func TestOnlyStreamsLinksPebble(t *testing.T) {
	t.Parallel()
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "..", "../admin", "../embed", "../../cmd/troupe")
	packages, err := list.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, packages)
	}
	if strings.Contains(string(packages), "cockroachdb/pebble") {
		t.Error("the SDK or the program imports Pebble")
	}
}
