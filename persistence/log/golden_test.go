package log

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// scene runs a script against one log and prints every operation on the disk.
type scene struct {
	t      *testing.T
	fs     *vfs.MemoryFS
	log    *Log
	output strings.Builder
}

func (s *scene) tell(op vfs.Op, path string, at int64, n int, err error) {
	fmt.Fprintf(&s.output, "%s %s", op, strings.TrimPrefix(path, dir+"/"))
	if op == vfs.OpRead || op == vfs.OpWrite || op == vfs.OpTruncate {
		fmt.Fprintf(&s.output, " at %d, %d bytes", at, n)
	}
	if err != nil {
		s.output.WriteString(": failed")
	}
	s.output.WriteByte('\n')
}

func (s *scene) run(d *datadriven.TestData) string {
	s.output.Reset()
	n := int64(0)
	if d.HasArg("n") {
		d.ScanArgs(s.t, "n", &n)
	}
	var err error
	switch d.Cmd {
	case "open":
		s.log, _ = mustOpen(s.t, Options{FS: s.fs, Config: small(600), RecoveryPoint: n})
	case "append":
		mustAppend(s.t, s.log, int(n), 1)
	case "sync":
		mustSync(s.t, s.log.UnsyncedFiles())
	case "truncate":
		err = s.log.Truncate(n)
	case "truncate-all":
		err = s.log.TruncateAll(n)
	case "delete-below":
		s.log.SetStart(n)
		_, err = s.log.DeleteOld(Retention{Age: -1, Bytes: -1, Below: n}, epoch0.Add(time.Hour))
	case "read":
		var slice logview.Slice
		slice, err = s.log.View(logview.Bounds{}).Read(n, math.MaxInt64, 1<<20, true)
		fmt.Fprintf(&s.output, "offsets %d to %d, %d bytes at %d\n", slice.First, slice.Next, slice.Bytes, slice.Position)
	case "close":
		err = s.log.Close()
	default:
		d.Fatalf(s.t, "unknown command %s", d.Cmd)
	}
	if err != nil {
		fmt.Fprintf(&s.output, "error: %v\n", err)
	}
	return s.output.String()
}

// TestGoldenIO compares the exact operations on the disk.
func TestGoldenIO(t *testing.T) {
	datadriven.Walk(t, "testdata/io", func(t *testing.T, path string) {
		s := &scene{t: t}
		s.fs = vfs.Memory(vfs.MemoryOptions{Trace: s.tell})
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string { return s.run(d) })
	})
}
