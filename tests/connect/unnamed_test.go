//go:build integration

package connect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestARenamedFileWithoutANameIsRefused(t *testing.T) {
	t.Parallel()
	b, dir := startBroker(t, 1), t.TempDir()
	input := filepath.Join(dir, "lines.txt")
	must(t, os.WriteFile(input, []byte("a\nb\n"), 0o600))
	settings := "connector.class=FileStreamSource\nvalue.converter=StringConverter\ntopic=lines\nfile=" + input + "\n"
	for _, step := range []struct{ file, more, refusal, records string }{
		{"old", "", "", "ab"},
		{"old", "", "", "ab"},
		{"new", "", "add name=old to continue", "ab"},
		{"new", "name=old", "", "ab"},
		{"new", "name=new", "", "abab"},
		{"new", "", "", "abab"},
	} {
		file := filepath.Join(dir, step.file+".properties")
		must(t, os.WriteFile(file, []byte(settings+step.more), 0o600))
		out, err := broker.Command(t, "connect", "run", file, "--until-idle", "1s", "--allow-dir", dir,
			"-b", b.Addr).CombinedOutput()
		if (err != nil) != (step.refusal != "") || !strings.Contains(string(out), step.refusal) {
			t.Fatalf("%+v: %v\n%s", step, err, out)
		}
		out, err = broker.Command(t, "consume", "lines", "--until-end", "-b", b.Addr).Output()
		must(t, err)
		if got := strings.ReplaceAll(string(out), "\n", ""); got != step.records {
			t.Fatalf("%+v: the topic has %q", step, got)
		}
	}
}
