//go:build integration

package catalog

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestWithApachesCatalog(t *testing.T) {
	ice := servers.StartIceberg(t, servers.StartS3(t))
	create(t, open(t, "", ice.Settings()...), orders)
	t.Run("outcomes", func(t *testing.T) { checkOutcomes(t, "", ice.Settings()...) })
	t.Run("lost response", func(t *testing.T) { checkLostResponse(t, ice) })
	t.Run("tokens and keys are renewed", func(t *testing.T) { checkRenewal(t, ice) })
	t.Run("signatures equal Amazon's", func(t *testing.T) { checkSignatures(t, ice) })
	t.Run("readers open a directory", func(t *testing.T) { checkReaders(t, ice) })
}

func checkLostResponse(t *testing.T, ice *servers.Iceberg) {
	c := open(t, "", ice.Settings()...)
	base := load(t, c, orders)
	ice.LoseCommitResponses(1)
	wantError(t, advance(t, c, orders, base), ErrUnknown)
	if n := load(t, c, orders).Metadata.LastSequenceNumber - base.Metadata.LastSequenceNumber; n != 1 {
		t.Fatalf("it was applied %d times", n)
	}
}

// See apache/iceberg#13515.
func checkRenewal(t *testing.T, ice *servers.Iceberg) {
	defer ice.RequireOAuth(0)
	defer ice.VendKeys(0)
	defer ice.SetDown(false)
	ice.VendKeys(time.Hour)
	c, ctx := open(t, "", append(ice.RequireOAuth(time.Hour), "uri="+ice.URL)...), t.Context()
	wantRefusal(t, open(t, "", "uri="+ice.URL, "credential=a:hush").Check(ctx), "invalid_client")
	wantRefusal(t, open(t, "", "uri="+ice.URL, "token=hush").Check(ctx), "token: the catalog refuses the login")
	table := load(t, c, orders)
	location := table.Metadata.Location + "/data/a"
	write := func() error { return table.IO.Write(ctx, location, []byte("abc")) }
	file, err := table.IO.Open(ctx, table.MetadataLocation)
	must(t, err)
	for _, operation := range []func() error{write,
		func() error { return errorOf(file.ReadAt(make([]byte, 5), 1)) },
		func() error { return errorOf(table.IO.Read(ctx, location, 3)) },
		func() error { return table.IO.Delete(ctx, location) },
		func() error { return advance(t, c, orders, table) },
	} {
		ice.RevokeTokens()
		must(t, operation())
	}
	ice.SetDown(true)
	if err := write(); !connect.IsUnavailable(err) {
		t.Fatalf("with expired keys and no catalog: %v", err)
	}
	ice.SetDown(false)
	must(t, write())

	// Both now end by the clock. Their successors last, so that a slow machine passes too.
	ice.RevokeTokens()
	ice.RequireOAuth(time.Second)
	ice.VendKeys(time.Second)
	wait.NoError(t, time.Minute, func() error { return errorOf(c.Load(ctx, orders)) })
	ice.RequireOAuth(time.Hour)
	ice.VendKeys(time.Hour)
	end := time.Now().Add(time.Second)
	wait.Until(t, time.Minute, "a write after the expiry", func() bool {
		isLate := time.Now().After(end)
		must(t, write())
		return isLate
	})
	must(t, advance(t, c, orders, load(t, c, orders)))
}

func checkSignatures(t *testing.T, ice *servers.Iceberg) {
	const arn = "arn%3Aaws%3As3tables%3Abucket%2Fa/1:b"
	defer ice.Intercept(nil)
	ice.Intercept(func(_ http.ResponseWriter, q *http.Request) bool {
		want, err := ice.Signature(q, "key", "hush", "eu-west-1", "s3tables")
		if got := q.Header.Get("Authorization"); err != nil || got != want ||
			q.Header.Get("X-Amz-Security-Token")+q.Header.Get("Original-Authorization") != "sessionBearer second" {
			t.Errorf("%s: %v\n got %s\nwant %s", q.RequestURI, err, got, want)
		}
		q.URL, _ = q.URL.Parse(strings.Replace(q.RequestURI, arn+"/", "", 1))
		return false
	})
	c := open(t, "", append(ice.Settings(), "rest.auth.type=sigv4", "rest.signing-name=s3tables", "prefix="+arn,
		"rest.signing-region=eu-west-1", "rest.access-key-id=key", "rest.secret-access-key=hush",
		"rest.session-token=session", "token=second")...)
	name := Name{[]string{"signed", "é"}, "a b"}
	create(t, c, name)
	must(t, advance(t, c, name, load(t, c, name)))
}

func checkReaders(t *testing.T, ice *servers.Iceberg) {
	_, c, v := newDirectory(t)
	path := v.location("..")
	for rows := range 3 {
		if got := ice.ReadAll(t, path); len(got) != rows {
			t.Fatalf("got %v, want %d rows", got, rows)
		}
		ice.Append(t, path, `{"id":1}`)
		must(t, errorOf(c.Commit(t.Context(), orders, nil, []spec.Update{spec.SetProperties(nil)})))
	}
}

func TestDirectoryKeepsItsCommitsThroughKills(t *testing.T) {
	const variable = "TROUPE_TEST_WAREHOUSE"
	if dir := os.Getenv(variable); dir != "" {
		c := open(t, dir, "warehouse="+dir)
		for range 1000 {
			must(t, advance(t, c, orders, load(t, c, orders)))
			fmt.Println("committed")
		}
		return
	}
	dir, c, v := newDirectory(t)
	commits := 0
	for round := range 20 {
		writer := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		writer.Env = append(os.Environ(), variable+"="+dir)
		output, err := writer.StdoutPipe()
		must(t, err)
		must(t, writer.Start())
		for lines := bufio.NewScanner(output); lines.Scan(); commits++ {
			if lines.Text() != "committed" {
				t.Fatal(lines.Text())
			}
			time.AfterFunc(time.Duration(round)*300*time.Microsecond, func() { _ = writer.Process.Kill() })
		}
		_ = writer.Wait() // the error is the signal
		must(t, errorOf(os.Stat(v.location(versionName(v.readHint(t.Context()))))))
		found := len(load(t, c, orders).Metadata.Snapshots)
		if found < commits || found > commits+1 || v.readHint(t.Context()) != found+1 {
			t.Fatalf("%d snapshots after %d commits, and the hint %d", found, commits, v.readHint(t.Context()))
		}
		commits = found
	}
}
