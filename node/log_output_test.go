package node

import (
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/transport/audit"
)

// faultyLog blocks until resume is closed, and then takes a millisecond for each line.
type faultyLog struct {
	lines
	resume chan struct{}
	isFull atomic.Bool
}

func (l *faultyLog) Write(text []byte) (int, error) {
	<-l.resume
	time.Sleep(time.Millisecond)
	if l.isFull.Load() {
		return 0, syscall.ENOSPC
	}
	return l.lines.Write(text)
}

func droppedLines(t *testing.T, n *Node) map[string]int {
	registry, dropped := prometheus.NewRegistry(), map[string]int{}
	registry.MustRegister(logCollector{n.output})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range families[0].Metric {
		dropped[m.Label[0].GetValue()] = int(m.Counter.GetValue())
	}
	return dropped
}

func TestBlockedLogKeepsAuditAndLastLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, n := &faultyLog{resume: make(chan struct{})}, &Node{config: configured(t, t.TempDir())}
		n.openLog(out)
		n.log.Info("first")
		synctest.Wait()
		began, quarter := time.Now(), strings.Repeat("x", logBufferBytes/4)
		n.audit.Changed(audit.Client{}, "CreateACLs", audit.Change{})
		for i := range 5 {
			n.log.Info(fmt.Sprint("line", i), "text", quarter)
			n.audit.LoggedIn(audit.Client{Principal: fmt.Sprint(i), Listener: quarter + quarter})
		}
		n.log.Info("last")
		n.awaitLastLines()
		if took := time.Since(began); took != StopLogTimeout {
			t.Errorf("logging and stopping took %v", took)
		}
		if got := fmt.Sprint(droppedLines(t, n)); got != "map[access:4 administration:0 general:2]" {
			t.Errorf("the metric has %s", got)
		}
		close(out.resume)
		n.awaitLastLines()
		got := regexp.MustCompile(`msg=\w+|general=.*|principal=\d`).
			FindAllString(strings.ReplaceAll(out.String(), quarter, ""), -1)
		const want = "msg=first general=2 access=4 administration=0 msg=administration " +
			"msg=line2 msg=line3 msg=line4 principal=4 msg=last"
		if strings.Join(got, " ") != want {
			t.Errorf("the log has %q, want %s", got, want)
		}
	})
}

func TestRefusedLogLinesAreReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, n := &faultyLog{resume: make(chan struct{})}, &Node{config: configured(t, t.TempDir(), "log.format=json")}
		close(out.resume)
		n.openLog(out)
		for _, isFull := range []bool{true, true, false, false} {
			out.isFull.Store(isFull)
			n.log.Info("line")
			n.awaitLastLines()
		}
		if got := out.String(); strings.Count(got, "\n") != 3 || !strings.Contains(got, `"general":2,`) {
			t.Errorf("want a notice and two lines:\n%s", got)
		}
	})
}
