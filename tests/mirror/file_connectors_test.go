//go:build integration

package mirror

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// copyLine adds a line to a file, and runs a source and a sink until a second file equals it.
func (r *region) copyLine(dir, line string) {
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	before, _ := os.ReadFile(in) // at first there is none
	want := string(before) + line + "\n"
	r.must(os.WriteFile(in, []byte(want), 0o600))
	const asText = "\nvalue.converter=StringConverter"
	c := broker.Command(r.t, "connect", "run", "-b", r.bootstrap,
		r.file("name=source\nconnector.class=FileStreamSource\ntopic=lines\nfile="+in+asText),
		r.file("name=sink\nconnector.class=FileStreamSink\ntopics=lines\nfile="+out+asText))
	c.Dir = dir
	c.Stderr = r.t.Output()
	r.must(c.Start())
	defer func() {
		r.must(c.Process.Signal(syscall.SIGTERM))
		r.must(c.Wait())
	}()
	r.eventually(func() error {
		got, _ := os.ReadFile(out)
		return unless(string(got) == want, "the sink's file has %q", got)
	})
}

func TestLinesThatASourceWritesAgainAreInTheSinksFileOnce(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	dir := t.TempDir()
	east.create("lines", 1)
	east.copyLine(dir, "copied")
	west.mirror(east)
	west.awaitCopy(east, "lines", "troupe-connect-offsets")
	west.troupe("mirror", "pause", "m")
	east.copyLine(dir, "lost")
	east.kill()
	west.failover()
	west.copyLine(dir, "new")
}
