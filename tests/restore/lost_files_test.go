//go:build integration

package restore

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestEachFileDeleted(t *testing.T) { loseEachFile(t, os.Remove) }

func TestEachFileEmptied(t *testing.T) { loseEachFile(t, emptyFile) }

func TestEachFileShortened(t *testing.T) { loseEachFile(t, halveFile) }

func emptyFile(path string) error { return os.Truncate(path, 0) }

func halveFile(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return os.Truncate(path, info.Size()/2)
}

var olderOrDamaged = regexp.MustCompile(`the data directory is an older copy|if a file is damaged`)

// loseEachFile harms one kind of node 3's files after the other. The node must heal, or refuse to
// start with a remedy that works. It then leads, and must serve every record.
func loseEachFile(t *testing.T, lose func(path string) error) {
	c := newCluster(t, "log.cleaner.backoff.ms=100", "node.probation.enable=false")
	node, at := c.Node(3), c.Node(1).Addr
	c.troupe("config", "set", "topic", "orders", "cleanup.policy=compact", "segment.ms=1", "-b", at,
		"min.cleanable.dirty.ratio=0")
	c.troupe("partition", "move", "orders/0", "--to", "3,1,2", "--wait", "-b", at)
	wait.Until(t, patience, "a compaction", func() bool {
		c.produce()
		return c.filesByKind(3)["topics/cleaned"] != ""
	})
	tried := map[string]bool{}
	for {
		c.produce()
		c.awaitDurable(3, int64(c.produced))
		c.stop(3)
		files := c.filesByKind(3) // some kinds come and go
		maps.DeleteFunc(files, func(kind, _ string) bool { return tried[kind] })
		if len(files) == 0 {
			break
		}
		kind := slices.Min(slices.Collect(maps.Keys(files)))
		tried[kind] = true
		t.Log(kind)
		c.must(lose(files[kind]))
		logged := len(node.Log())
		if err := node.TryStart(); err != nil {
			code, lines := node.Wait(), strings.Split(strings.TrimSpace(node.Log()[logged:]), "\n")
			t.Log(lines[len(lines)-1])
			if code <= 0 || strings.HasPrefix(kind, "topics") || !strings.Contains(lines[len(lines)-1], "empty") {
				t.Errorf("%s: the node exits with %d, and does not name an empty directory as the remedy", kind, code)
			}
			c.must(os.RemoveAll(node.Data))
			node.Start()
		}
		c.awaitWholeLeader(3)
		if kind == "metadata/state" && !olderOrDamaged.MatchString(node.Log()[logged:]) {
			t.Error("the node has lost its vote, and goes on as the same voter")
		}
		c.wantRecords(c.produced)
	}
	if len(tried) < 15 {
		t.Errorf("only these kinds were found: %v", tried)
	}
	node.AwaitLog("copied anew from the leader")
}

// filesByKind returns a path for each kind of file in a node's data directory.
func (c *cluster) filesByKind(n int32) map[string]string {
	varying, files := regexp.MustCompile(`/[0-9a-f-]{36}/\d+|[0-9a-f]*\d[0-9a-f]*`), map[string]string{}
	data := c.Node(n).Data
	c.must(fs.WalkDir(os.DirFS(data), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			kind := varying.ReplaceAllString(name, "")
			if files[kind] != "" && kind == "topics/.log" {
				kind = "topics/the last segment"
			}
			files[kind] = filepath.Join(data, name)
		}
		return err
	}))
	return files
}

// awaitWholeLeader waits until a node has a whole log of orders and no damaged copy, and elects it.
func (c *cluster) awaitWholeLeader(n int32) {
	c.t.Helper()
	files, err := vfs.OS(c.Node(n).Data)
	c.must(err)
	wait.Until(c.t, patience, "a whole log", func() bool {
		all, err := segment.ListPartitions(files)
		if err != nil || len(all) != 1 {
			return false
		}
		r, err := segment.Verify(files, all[0], int64(c.produced), 1<<20)
		return err == nil && r.Damage == nil && r.Records == int64(c.produced) &&
			c.filesByKind(n)["topics/.log.damaged"] == ""
	})
	c.elect(n)
}

// elect waits until the preferred replica of orders leads.
func (c *cluster) elect(n int32) {
	c.t.Helper()
	client := c.NewClient(c.t)
	defer client.Close()
	c.awaitInSync()
	wait.Until(c.t, patience, "an election", func() bool {
		_ = broker.Command(c.t, "partition", "elect", "--all", "-b", c.Node(1).Addr).Run()
		leaders, _, err := broker.Topic(c.t.Context(), client, "orders")
		return err == nil && leaders[0] == n
	})
}
