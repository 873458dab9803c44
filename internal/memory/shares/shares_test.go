package shares

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables of the manual")

func TestAShareHasBounds(t *testing.T) {
	for limit, want := range map[int64]int64{64 * mib: 16 * mib, 256 * mib: 32 * mib, 1 << 40: 128 * mib} {
		if got := Compaction.Of(limit); got != want {
			t.Errorf("of %d bytes it is %d, want %d", limit, got, want)
		}
	}
}

// A node's limit is half of its container. Its lasting state must leave a quarter of the container
// for the bytes in transit and for the runtime.
func TestWhatANodeKeepsFitsItsContainer(t *testing.T) {
	for _, container := range []int64{256 * mib, 1024 * mib, 64 << 30} {
		var kept int64
		for _, s := range Node {
			if !s.InTransit {
				kept += s.Of(container / 2)
			}
		}
		if kept > container/4*3 {
			t.Errorf("a container of %d MiB may keep %d MiB", container/mib, kept/mib)
		}
	}
}

func TestTheManualHasTheTables(t *testing.T) {
	const path = "../../../docs/reference/memory.md"
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	for name, rows := range map[string]string{"kept": table(Node, false), "in transit": table(Node, true),
		"clients": table(Clients, false)} {
		begin := "<!-- go test ./internal/memory/shares -update writes the table: " + name + " -->\n\n"
		before, rest, found := strings.Cut(page, begin)
		_, after, ends := strings.Cut(rest, "|\n\n")
		if !found || !ends {
			t.Fatalf("the page has no table %q", name)
		}
		page = before + begin + rows + "\n" + after
	}
	if *update {
		err = os.WriteFile(path, []byte(page), 0o644)
	} else if page != string(content) {
		t.Error("the page is out of date: run go test ./internal/memory/shares -update")
	}
	if err != nil {
		t.Fatal(err)
	}
}

func table(all []*Share, inTransit bool) string {
	rows := "| name | for | share | when it is full |\n|---|---|---|---|\n"
	for _, s := range all {
		if s.InTransit == inTransit {
			rows += fmt.Sprintf("| `%s` | %s | %s | %s |\n", s.Name, s.Holds, size(s), s.WhenFull)
		}
	}
	return rows
}

func size(s *Share) string {
	text := fmt.Sprintf("1/%d", s.Divisor)
	switch {
	case s.Min > 0 && s.Max > 0:
		text += fmt.Sprintf(", from %d to %d MiB", s.Min/mib, s.Max/mib)
	case s.Min > 0:
		text += fmt.Sprintf(", at least %d MiB", s.Min/mib)
	case s.Max > 0:
		text += fmt.Sprintf(", at most %d MiB", s.Max/mib)
	}
	if s.Setting != "" {
		text += ", or `" + s.Setting + "`"
	}
	return text
}
