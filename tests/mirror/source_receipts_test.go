//go:build integration

package mirror

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

const connectOffsets = "troupe-connect-offsets"

// lineSources is a directory with a file for each source. Source, file and topic share a name.
type lineSources string

// run adds a line to the files, and runs their sources with a login. It returns their log when
// those of going have written the line, and those of failing have named their topic.
func (dir lineSources) run(r, login *region, line string, going []string, failing ...string) (logged string) {
	r.t.Helper()
	args := []string{"connect", "run", "-b", login.bootstrap}
	for _, name := range slices.Concat(going, failing) {
		path := filepath.Join(string(dir), name)
		before, _ := os.ReadFile(path) // at first there is none
		r.must(os.WriteFile(path, append(before, line+"\n"...), 0o600))
		args = append(args, r.file("connector.class=FileStreamSource\nvalue.converter=StringConverter\nname="+name+
			"\ntopic="+name+"\nfile="+path))
	}
	log, err := os.Create(filepath.Join(string(dir), "log"))
	r.must(err)
	defer log.Close()
	c := broker.Command(r.t, args...)
	c.Dir = string(dir)
	c.Stderr = log
	r.must(c.Start())
	defer func() {
		r.must(c.Process.Signal(syscall.SIGTERM))
		_ = c.Wait() // a failed task fails the command
	}()
	for _, name := range slices.Concat(going, failing) {
		r.eventually(func() error {
			records, _ := r.tryRead(name, 0) // the topic may not exist
			hasLine := slices.ContainsFunc(records, func(one *kgo.Record) bool { return string(one.Value) == line })
			content, _ := os.ReadFile(log.Name())
			logged = string(content)
			hasFailed, goes := strings.Contains(logged, "are missing from "+name+"/0"), slices.Contains(going, name)
			return unless(hasLine == goes && hasFailed != goes, "%s has the line: %v\n%s", name, hasLine, logged)
		})
	}
	return logged
}

// tear gives a source the receipt of an open transaction. A copy without cuts is in that state
// between the transaction's markers.
func (r *region) tear(name string) (end func(kgo.TransactionEndTry)) {
	record := &kgo.Record{Topic: name, Value: []byte("torn")}
	end = r.begin(name, record)
	r.write(name, 0, "beside", 3)
	for _, row := range r.read(connectOffsets) {
		if bytes.HasPrefix(row.Key, []byte(`{"receipt":"`+name+`"`)) {
			var receipt map[string]any
			r.must(json.Unmarshal(row.Value, &receipt))
			receipt["offset"] = record.Offset
			receipt["millis"] = record.Timestamp.UnixMilli()
			receipt["checksum"] = crc32.Checksum(record.Value, crc32.MakeTable(crc32.Castagnoli))
			value, err := json.Marshal(receipt)
			r.must(err)
			r.produce(&kgo.Record{Topic: connectOffsets, Key: row.Key, Value: value})
		}
	}
	return end
}

// failOverBehind ends the copies of some topics before work, and that of the offsets after it.
func (r *region) failOverBehind(east *region, topics []string, work func()) {
	r.mirror(east, "--topics", strings.Join(topics, ","), "--exclude-topics", "_schemas")
	r.awaitCopy(east, topics...)
	r.failover()
	work()
	r.troupe("mirror", "create", "offsets", "--from", east.bootstrap, "--topics", connectOffsets)
	r.awaitCopy(east, connectOffsets)
	r.troupe("mirror", "failover", "offsets", "--yes")
}

func TestASourceContinuesOnlyIfItsTopicHasItsRecords(t *testing.T) {
	east, west := newPair(t)
	dir := lineSources(t.TempDir())
	covered, behind := []string{"idle", "stamped", "whole"}, []string{"short", "overwritten"}
	copied := slices.Concat(covered, behind, []string{"torn"})
	east.create("stamped", 1, "message.timestamp.type=LogAppendTime")
	dir.run(east, east, "copied", copied)
	east.tear("whole")(kgo.TryCommit)
	east.tear("torn")
	behind = append(behind, "uncopied")
	west.failOverBehind(east, copied, func() { dir.run(east, east, "lost", behind) })
	west.write("overwritten", 0, "other", 5)
	west.troupe("mirror", "delete", "m")
	dir.run(west, west, "new", covered, append(behind, "torn")...)
}

func TestASourceNoticesWhatAFailbackHasSetAside(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	dir, both := lineSources(t.TempDir()), []string{"idle", "short"}
	dir.run(east, east, "copied", both)
	west.failOverBehind(east, both, func() { dir.run(east, east, "lost", both[1:]) })
	west.write("short", 0, "other", 5)
	east.troupe("mirror", "failback", "m", "--from", west.bootstrap, "--yes", "--no-inherit")
	east.awaitCopy(west, both...)
	east.promote()
	dir.run(east, east, "new", both[:1], "short")
}

func TestASourceThatMayNotReadComparesTheEnds(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 1), newSecureRegion(t)
	dir, both := lineSources(t.TempDir()), []string{"idle", "short"}
	dir.run(east, east, "copied", both)
	west.failOverBehind(east, both, func() { dir.run(east, east, "lost", both[1:]) })
	west.write("short", 0, "other", 5)
	user := west.addUser("connect", "of-the-worker")
	west.troupe("acl", "allow", "connect", "create,write,describe-configs", "topic", "*")
	west.troupe("acl", "allow", "connect", "read", "topic", connectOffsets)
	west.troupe("acl", "allow", "connect", "write", "txn", "*")
	if logged := dir.run(west, user, "new", both[:1], "short"); !strings.Contains(logged, "checked only their ends") {
		t.Errorf("there is no warning in:\n%s", logged)
	}
}

func TestASourceContinuesAfterAPromotionAndADeletion(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	dir, one := lineSources(t.TempDir()), []string{"lines"}
	dir.run(east, east, "copied", one)
	west.mirror(east)
	west.awaitCopy(east, "lines", connectOffsets)
	west.promote()
	dir.run(west, west, "promoted", one)
	west.troupe("topic", "delete", "lines")
	dir.run(west, west, "deleted", one)
}
