package node

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestARepeatedCauseIsLoggedOnceASecond checks that a repeated cause is logged at once, and then as
// one line a second with the number of repetitions.
func TestARepeatedCauseIsLoggedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &lines{}
		log := configured(t, t.TempDir()).Logger(out)
		fail := func(partition int, errno error) {
			path := fmt.Sprintf("%d/log", partition)
			log.With("actor", partition).Error("the log cannot be opened", "err", fmt.Errorf("partition %d: %w", partition, &fs.PathError{Op: "open", Path: path, Err: errno}))
		}
		for i := range 50 {
			fail(i, syscall.EMFILE)
			log.Info("a node is linked", "peer", i)
		}
		fail(50, syscall.EIO)
		if n := strings.Count(out.String(), "cannot be opened"); n != 2 {
			t.Errorf("%d lines for two causes:\n%s", n, out)
		}
		time.Sleep(3 * time.Second)
		if n := strings.Count(out.String(), "cannot be opened"); n != 3 || !strings.Contains(out.String(), "actor=49") || !strings.Contains(out.String(), "repeated=49") {
			t.Errorf("%d lines a second later:\n%s", n, out)
		}
		if n := strings.Count(out.String(), "is linked"); n != 50 {
			t.Errorf("%d of 50 lines that report no problem", n)
		}
		fail(51, syscall.EMFILE)
		if n := strings.Count(out.String(), "cannot be opened"); n != 4 {
			t.Errorf("the cause is held back for longer than a second:\n%s", out)
		}
	})
}

// TestLinesWithACountAreSummed checks that lines with a count are added up, whichever actor wrote
// them.
func TestLinesWithACountAreSummed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &lines{}
		log := configured(t, t.TempDir()).Logger(out)
		for i := range 50 {
			log.With("actor", i).Info("coordinators are ready", "count", 1, "keep", i, "took", time.Duration(i)*time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		if got := strings.TrimSpace(out.String()); !strings.HasSuffix(got, `msg="coordinators are ready" count=50 keep=1225 took=49ms`) || strings.Contains(got, "\n") {
			t.Errorf("the log has\n%s", got)
		}
	})
}

// TestHeldBackLinesAreWrittenBeforeTheStop checks that held back lines are written before the node
// has stopped.
func TestHeldBackLinesAreWrittenBeforeTheStop(t *testing.T) {
	long.Skip(t)
	out := &lines{}
	n, err := Start(configured(t, t.TempDir(), "num.partitions=7", "cluster.listen=127.0.0.1:0", "cluster.secret=hush"), out)
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		n.log.Warn("something is wrong", "err", errors.New("as before"))
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
	all := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(all) < 4 || !strings.Contains(all[0], "the broker starts") || !strings.Contains(out.String(), "repeated=2") || !strings.Contains(all[len(all)-1], "the broker has stopped") {
		t.Errorf("the log has\n%s", out)
	}
	for _, want := range []string{"version=", "data=" + n.config.Data, "cluster=", "num.partitions=7", "cluster.secret=[hidden]"} {
		if !strings.Contains(all[0], want) {
			t.Errorf("the first line lacks %s: %s", want, all[0])
		}
	}
	if strings.Contains(out.String(), "hush") {
		t.Error("the log has the secret")
	}
}
