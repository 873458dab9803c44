//go:build integration

package tablediff

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// startSync returns when the tables are equal. The sync ends with the test.
func startSync(t *testing.T, from, to string) {
	c := broker.Command(t, "table", "sync", from, to, "-b", embed.Start(t).Addrs()[0])
	c.Dir = t.TempDir()
	log, err := os.CreateTemp(c.Dir, "log")
	must(t, err)
	defer log.Close()
	c.Stdout = log
	c.Stderr = log
	must(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may have ended
		_ = c.Wait()         // the error is the signal
	})
	if err := wait.Poll(90*time.Second, func() error {
		if out, _ := os.ReadFile(log.Name()); !strings.Contains(string(out), "All tables are following") {
			return fmt.Errorf("the sync does not follow:\n%s", out[max(len(out)-2000, 0):])
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if r := reportOf(t, from, to, "--wait="+usualWait.String()); !r.IsEqual {
		r.Tables = slices.DeleteFunc(r.Tables, func(t *TableReport) bool { return t.Result == Equal })
		t.Fatal(r)
	}
}

// TEST_DIFF_WRITES is the time for each pair, such as 10m.
func TestSyncAndDiffUnderWrites(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("TEST_DIFF_WRITES"), "5s"))
	must(t, err)
	postgres, mysql := inPostgres(servers.StartPostgres(t)), inMySQL(servers.StartMySQL(t))
	lake := func(t *testing.T) *database { return &database{url: t.TempDir()} }
	for name, pair := range map[string][2]server{
		"postgres-mysql": {postgres, mysql}, "mysql-postgres": {mysql, postgres}, "postgres-iceberg": {postgres, lake},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := pair[source](t), pair[target](t)
			t.Parallel()
			testWrites(t, from, to.url, duration)
		})
	}
}

func testWrites(t *testing.T, from *database, to string, duration time.Duration) {
	from.run("CREATE TABLE hot (id int PRIMARY KEY, n int, flag int)", "INSERT INTO hot SELECT n, 0, 0 FROM "+numbers(3),
		"CREATE TABLE jobs (id varchar(20) PRIMARY KEY, n int)", "CREATE TABLE log (n int)")
	var writer sync.WaitGroup
	t.Cleanup(writer.Wait)
	writer.Go(func() {
		if err := write(t.Context(), from); err != nil {
			t.Error(err)
		}
	})
	t.Run("following", func(t *testing.T) {
		startSync(t, from.url, to)
		for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
			if r := reportOf(t, from.url, to, "--wait="+usualWait.String()); !r.IsEqual {
				t.Fatal(r)
			}
		}
	})
	time.Sleep(time.Second)
	expect(t, "id=0 n: ", from.url, to, "--wait=2s", "--tables=hot")
	expect(t, "0 equal, 3 different", from.url, to, "--wait=2s")
}

func write(ctx context.Context, d *database) (err error) {
	for n := 0; err == nil && delay.For(ctx, 10*time.Millisecond); n++ {
		err = cmp.Or(d.exec(fmt.Sprintf("UPDATE hot SET n = n + 1, flag = 1 - flag WHERE id IN (0, %d)", n*n%997)),
			d.exec(fmt.Sprintf("INSERT INTO jobs VALUES ('job-%d', %[1]d)", n)),
			d.exec(fmt.Sprintf("DELETE FROM jobs WHERE id = 'job-%d'", n-20)),
			d.exec(fmt.Sprintf("INSERT INTO log VALUES (%d)", n%50)))
	}
	return err
}
