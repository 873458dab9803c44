package tablecli

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func pipelineOf(t *testing.T, source, target string) *pipeline {
	t.Helper()
	pair, err := new(tableaddress.Flags).Parse(source, target)
	if err != nil {
		t.Fatal(err)
	}
	p, err := newPipeline(pair, "")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestNamesFollowFromAddressesAlone(t *testing.T) {
	const want = "troupe_sync_shop_f34292a0" // existing syncs have such slots
	for _, source := range []string{"postgres://a:x@db:5432/shop", "postgresql://b:y@db:5432/shop?sslmode=require"} {
		if got := pipelineOf(t, source, "mysql://a@other/shop").name.slot(); got != want {
			t.Errorf("%s has the slot %s", source, got)
		}
		if pipelineOf(t, source, "mysql://a@other/second").name.slot() == want {
			t.Error("two targets share a slot")
		}
	}
}

func TestPrintedConnectorsAreReadBack(t *testing.T) {
	for _, target := range []string{"mysql://a:hunter2@other/123", "./lake", "https://catalog/api?token=hunter2"} {
		for _, isJSON := range []bool{false, true} {
			p := pipelineOf(t, "postgres://a:hunter2@db/null", target)
			var out bytes.Buffer
			if err := p.print(&out, isJSON); err != nil || strings.Contains(out.String(), "hunter2") {
				t.Fatalf("%v\n%s", err, &out)
			}
			all, err := definition.Load([]string{"-"}, &out)
			if err != nil || !maps.Equal(all[0].Settings, p.capture.Shown()) ||
				!maps.Equal(all[1].Settings, p.sink.Shown()) {
				t.Errorf("%s: read %v (%v)", target, all, err)
			}
		}
	}
}

// viewOf returns the view of a table with a detail on each side, or with none, or "failed".
func viewOf(source, sink string) view {
	var statuses []worker.Status
	for kind, detail := range map[string]string{"source": source, "sink": sink} {
		status := worker.TaskStatus{State: worker.Running}
		if detail == "failed" {
			status = worker.TaskStatus{State: worker.Failed, Error: "no answer"}
		} else if detail != "" {
			status.Details = map[string]string{"sync s.t": detail}
		}
		statuses = append(statuses, worker.Status{Type: kind, Tasks: []worker.TaskStatus{status}})
	}
	return newView(statuses)
}

func TestEachChangeOfPhaseIsPrintedOnce(t *testing.T) {
	var out strings.Builder
	p, now := newPrinter(&out, io.Discard, false), time.Now()
	const all = "All tables are following (1).\n"
	for _, step := range [][3]string{
		{"", "following", ""},
		{"following", "", ""},
		{"following", "reading", ""},
		{"following", "following", all},
		{"following", "waiting: the sink has opened again", ""},
		{"following", "following", ""},
		{"waiting: a rename", "following", "s.t is waiting: a rename\n"},
		{"reading: a rename", "waiting: a rename", "s.t is being read: a rename\n"},
		{"following", "blocked: a view", "s.t is blocked: a view\nSome tables need you: 1 blocked.\n"},
		{"failed", "following", "SOURCE: no answer (trying again)\n"},
		{"following", "following", "s.t is following\n" + all},
	} {
		for range 2 {
			now = now.Add(time.Second)
			p.update(now, viewOf(step[0], step[1]))
		}
		if got := regexp.MustCompile(`(?m)^\S+ `).ReplaceAllString(out.String(), ""); got != step[2] {
			t.Errorf("%q: printed %q", step, got)
		}
		out.Reset()
	}
	const want = "[======                  ] 25% Tables: 1 reading; s.t: 25 of about 100 rows"
	if got := p.describeProgress(viewOf("following", "reading, 25 of about 100 rows"), true); got != want {
		t.Errorf("the progress is %q", got)
	}
}

func TestOnlyASettledSyncIsIdle(t *testing.T) {
	const never = time.Hour
	for sides, want := range map[[2]string]time.Duration{
		{"following", "following"}: reactionTime, {"following", "stopped"}: reactionTime,
		{"", ""}: never, {"waiting", "following"}: never, {"following", "reading"}: never, {"following", ""}: never,
		{"following", "failed"}: failurePatience,
	} {
		idle, began, v := idleness{limit: time.Second, hasTables: true}, time.Now(), viewOf(sides[0], sides[1])
		var after time.Duration
		for after < never && !idle.isOver(began.Add(after), v) {
			after += time.Second
		}
		if after != want {
			t.Errorf("%q: idle after %v, want %v", sides, after, want)
		}
	}
}

func TestARereadNeedsExactlyOneTable(t *testing.T) {
	all := []syncedTable{{Sync: tablestatus.Sync{Name: "a.gone", Phase: tablestatus.Dropped}}}
	for _, name := range []string{"a.t", "b.t", "a.User", "a.user", "a.Post"} {
		all = append(all, syncedTable{Sync: tablestatus.Sync{Name: name}})
	}
	for given, want := range map[string]string{"t": "", "b.t": "b.t", "User": "a.User", "post": "a.Post", "gone": ""} {
		if found, err := findTable(all, given); found.Name != want || (err != nil) != (want == "") {
			t.Errorf("%s: found %q (%v)", given, found.Name, err)
		}
	}
}

func TestAFolderKeepsOtherFiles(t *testing.T) {
	f := folder(t.TempDir())
	if err := cmp.Or(f.checkEmpty(), os.WriteFile(f.path("notes"), nil, 0o600)); err != nil || f.checkEmpty() == nil {
		t.Fatalf("a folder with a file passes as empty (%v)", err)
	}
	err := cmp.Or(f.save(summary{Name: "shop"}), f.remove())
	if left, _ := os.ReadDir(string(f)); err != nil || len(left) != 1 || left[0].Name() != "notes" {
		t.Errorf("the removal has left %v (%v)", left, err)
	}
}

func TestAFolderOfALaterReleaseIsRefused(t *testing.T) {
	f := folder(t.TempDir())
	if err := f.save(summary{Name: "shop"}); err != nil {
		t.Fatal(err)
	}
	if s, err := f.load(); err != nil || s.Version != folderVersion {
		t.Errorf("a new summary has the version %d (%v)", s.Version, err)
	}
	for content, isLater := range map[string]bool{`{"name":"shop"}`: false, `{"name":[],"version":2}`: true} {
		if err := os.WriteFile(f.path(summaryFile), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := f.load(); (err != nil) != isLater || (isLater && !strings.Contains(err.Error(), "later release")) {
			t.Errorf("%s: %v", content, err)
		}
	}
}
