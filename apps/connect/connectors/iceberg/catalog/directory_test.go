package catalog

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
)

func newDirectory(t *testing.T) (dir string, c Catalog, v versions) {
	dir = t.TempDir()
	c = open(t, dir, "warehouse="+dir)
	create(t, c, orders)
	return dir, c, c.(*directory).versionsOf(orders.parts())
}

// wantTidy expects the hint, its version and two earlier ones.
func wantTidy(t *testing.T, v versions, version int) {
	t.Helper()
	hint, _ := os.ReadFile(v.location(hintName))
	if names, _ := os.ReadDir(v.location("")); string(hint) != strconv.Itoa(version) || len(names) != 4 {
		t.Fatalf("the hint is %s, want %d; the files are %v", hint, version, names)
	}
}

func TestDirectoryReportsOutcomes(t *testing.T) {
	dir := t.TempDir()
	checkOutcomes(t, dir, "type=hadoop", "warehouse=file://"+dir+"/new")
}

func TestRacingCommitsToADirectoryAreEachAppliedOnce(t *testing.T) {
	const tasks, commits = 4, 25
	dir, c, v := newDirectory(t)
	var all sync.WaitGroup
	for range tasks {
		own := open(t, dir, "warehouse="+dir)
		all.Go(func() {
			for done := 0; done < commits; {
				base, err := own.Load(t.Context(), orders)
				if err == nil {
					err = advance(t, own, orders, base)
				}
				if err == nil {
					done++
				} else if !errors.Is(err, ErrConflict) {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	wantTidy(t, v, tasks*commits+1)
	if n := len(load(t, c, orders).Metadata.Snapshots); n != tasks*commits {
		t.Fatalf("%d snapshots", n)
	}
}

func TestFrozenTaskCannotTakeAPrunedVersion(t *testing.T) {
	_, c, v := newDirectory(t)
	draft, err := v.prepare(t.Context(), 2, nil)
	must(t, err)
	for range 6 {
		must(t, advance(t, c, orders, load(t, c, orders)))
	}
	wantError(t, v.install(t.Context(), 2, draft), ErrConflict)
	for n := 1; n <= 7; n++ {
		wantError(t, errorOf(v.prepare(t.Context(), n, nil)), ErrConflict)
	}
	wantTidy(t, v, 7)
}

func TestLoadCompletesACommitThatMissedTheHint(t *testing.T) {
	_, c, v := newDirectory(t)
	for range 4 {
		must(t, advance(t, c, orders, load(t, c, orders)))
	}
	for _, hint := range []string{"4", "1", ""} {
		must(t, os.WriteFile(v.location(hintName), []byte(hint), 0o600))
		load(t, c, orders)
		wantTidy(t, v, 5)
	}
}

func TestDirectoryRefusesTablesThatItWouldHarm(t *testing.T) {
	dir, c, v := newDirectory(t)
	ctx := t.Context()
	must(t, advance(t, c, orders, load(t, c, orders)))
	wantRefusal(t, errorOf(c.Create(ctx, Name{orders.parts(), "data"}, definition())), "reserved")
	must(t, os.CopyFS(filepath.Join(dir, "copy"), os.DirFS(v.location(".."))))
	wantRefusal(t, errorOf(c.Load(ctx, Name{Table: "copy"})), "moved or copied")
	must(t, os.Symlink(t.TempDir(), filepath.Join(dir, "link")))
	wantRefusal(t, errorOf(c.Create(ctx, Name{Table: "link"}, definition())), "escapes")
	must(t, os.Truncate(v.location(versionName(2)), 10))
	wantRefusal(t, errorOf(c.Load(ctx, orders)), "damaged")
	must(t, os.Remove(v.location(versionName(2))))
	wantRefusal(t, errorOf(c.Load(ctx, orders)), "v2.metadata.json is missing")
	must(t, os.WriteFile(v.location("00001-"+newUUID()+versionSuffix), nil, 0o600))
	wantRefusal(t, errorOf(c.Create(ctx, orders, definition())), "belongs to a catalog")
}
