package fileio

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantRefusal(t *testing.T, err error, part string) {
	t.Helper()
	if connect.IsUnavailable(err) || !strings.Contains(fmt.Sprint(err), part) {
		t.Errorf("got %v, want a refusal with %q", err, part)
	}
}

func checkOperations(t *testing.T, files IO, root string) {
	ctx, location := t.Context(), root+"/t/data/city=a%2Fb+c é/1.parquet"
	must(t, files.Write(ctx, root+"/t2/other", []byte("x")))
	must(t, files.Write(ctx, location, []byte("abcdef")))
	file, err := files.Open(ctx, location)
	must(t, err)
	must(t, files.Write(ctx, location, []byte("abcdef")))
	p := make([]byte, 9)
	if n, err := file.ReadAt(p, 2); string(p[:n]) != "cdef" || err != io.EOF || file.Err() != nil {
		t.Fatal(p, err)
	}
	if data, err := files.Read(ctx, location, 6); string(data) != "abcdef" || err != nil {
		t.Fatal(data, err)
	}
	_, err = files.Read(ctx, location, 5)
	wantRefusal(t, err, "at most 5")
	var listed []string
	must(t, files.List(ctx, root+"/t", func(i Info) error {
		listed = append(listed, fmt.Sprintln(i.Location, i.Size, time.Since(i.Modified) < 24*time.Hour))
		return nil
	}))
	if !slices.Equal(listed, []string{location + " 6 true\n"}) {
		t.Fatal(listed)
	}
	must(t, files.Delete(ctx, location))
	must(t, files.Delete(ctx, location))
	_, readErr := file.ReadAt(p, 0)
	_, openErr := files.Open(ctx, location)
	for _, err := range []error{readErr, openErr, file.Err()} {
		if !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

func TestLocalFiles(t *testing.T) {
	for _, scheme := range []string{"", "file:", "file://"} {
		dir := t.TempDir()
		checkOperations(t, Local(dir), scheme+dir)
	}
}

func TestLocationsStayWithinTheAllowedDirectories(t *testing.T) {
	parent := t.TempDir()
	dir, ctx := parent+"/allowed", t.Context()
	must(t, errors.Join(os.Mkdir(dir, 0o700), os.Symlink(parent, dir+"/link"), os.WriteFile(parent+"/a", nil, 0o600)))
	files := Local(dir)
	for location, want := range map[string]string{"file:" + parent: "--allow-dir", dir + "/..": "--allow-dir",
		dir + "/link": "escapes", "relative": "not supported", "hdfs://127.0.0.1:1": "not supported"} {
		_, err := files.Read(ctx, location+"/a", 1)
		wantRefusal(t, err, want)
		wantRefusal(t, files.Delete(ctx, location+"/a"), want)
		wantRefusal(t, files.List(ctx, location, nil), want)
		if files.Write(ctx, location+"/a", nil) == nil {
			t.Errorf("%s is written", location)
		}
	}
}

func TestListRemovesOnlyOldUnfinishedFiles(t *testing.T) {
	dir, old := t.TempDir(), time.Now().Add(-25*time.Hour)
	start := dir + "/.troupe-" + strings.Repeat("a", 24)
	must(t, errors.Join(os.WriteFile(start+"-NEW", nil, 0o600), os.WriteFile(start+"-OLD", nil, 0o600),
		os.Chtimes(start+"-OLD", old, old)))
	must(t, Local(dir).List(t.Context(), dir, func(i Info) error { return errors.New(i.Location) }))
	if left, _ := os.ReadDir(dir); len(left) != 1 || !strings.HasSuffix(left[0].Name(), "NEW") {
		t.Fatal(left)
	}
}

func TestSpellingsOfALocationAreEqual(t *testing.T) {
	for location, want := range map[string]string{"s3a://b//t/x": "s3://b/t/x", "file:/t/x": "/t/x",
		"file://localhost/t/": "/t", "wasb://c@a.blob.core.windows.net/x": "abfss://c@a.dfs.core.windows.net/x"} {
		if got := Canonical(location); got != want {
			t.Errorf("%s: got %s, want %s", location, got, want)
		}
	}
}

func TestVendedKeysReplaceOwnOnesAndChooseNoIdentity(t *testing.T) {
	own := Properties{s3Key: "own", s3Token: "own", assumeRole + "arn": "own", "s3.acl": "private"}
	vended := Properties{s3Key: "vended", provider: "InstanceProfile", "gcs.credentials.path": "key"}
	if got := fmt.Sprint(own.With(vended.WithoutIdentities())); got != "map[s3.access-key-id:vended s3.acl:private]" {
		t.Fatal(got)
	}
}

func TestKeysThatOthersReadDifferentlyAreRefused(t *testing.T) {
	for _, location := range []string{"s3://b/a?b", "gs://b/a#b", "s3://b/../c"} {
		_, _, err := parseLocation(location)
		wantRefusal(t, err, "must not have")
	}
}
