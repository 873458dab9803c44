package catalog

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var orders = Name{[]string{"shop"}, "orders"}

func must(t *testing.T, err error) {
	t.Helper()
	wantError(t, err, nil)
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// wantRefusal also checks for secrets, all of which have "hush".
func wantRefusal(t *testing.T, err error, part string) {
	t.Helper()
	if text := fmt.Sprint(err); !strings.Contains(text, part) || strings.Contains(text, "hush") ||
		connect.IsUnavailable(err) {
		t.Errorf("got %v, want a refusal with %q", err, part)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// tryOpen takes NAME=VALUE, with or without the prefix.
func tryOpen(allowed string, settings ...string) (Catalog, error) {
	values := map[string]string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		values[prefix+strings.TrimPrefix(name, prefix)] = value
	}
	c, err := connect.NewConfig(Settings(), values)
	if err != nil {
		return nil, err
	}
	return Open(&connect.Task{Config: c, Directories: strings.Fields(allowed)})
}

func open(t *testing.T, allowed string, settings ...string) Catalog {
	t.Helper()
	c, err := tryOpen(allowed, settings...)
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	return c
}

func definition() Definition {
	return Definition{Schema: &spec.Schema{Fields: []spec.Field{{ID: 1, Name: "id", Type: spec.Type{Kind: spec.Long}}}},
		Properties: map[string]string{"write.metadata.previous-versions-max": "2"}}
}

func create(t *testing.T, c Catalog, name Name) *Table {
	t.Helper()
	table, err := c.Create(t.Context(), name, definition())
	must(t, err)
	return table
}

func load(t *testing.T, c Catalog, name Name) *Table {
	t.Helper()
	table, err := c.Load(t.Context(), name)
	must(t, err)
	return table
}

// advance commits the snapshot after that of base. Its ID counts the commits.
func advance(t *testing.T, c Catalog, name Name, base *Table) error {
	m := base.Metadata
	n := m.LastSequenceNumber
	s := &spec.Snapshot{ID: n + 1, ParentID: n, SequenceNumber: n + 1, TimestampMS: time.Now().UnixMilli(),
		ManifestList: m.Location + "/list.avro", Summary: map[string]string{"operation": "append"}}
	return errorOf(c.Commit(t.Context(), name, []spec.Requirement{spec.AssertUUID(m.UUID), spec.AssertRef("main", n)},
		[]spec.Update{spec.AddSnapshot(s), m.SetBranch("main", s.ID)}))
}

// checkOutcomes has what all catalogs have in common.
func checkOutcomes(t *testing.T, allowed string, settings ...string) {
	c := open(t, allowed, append(settings, "table-default.a=1", "table-default.b=1", "table-override.b=2")...)
	must(t, c.Check(t.Context()))
	for _, text := range []string{"plain", "a.b.nested", "sp ace+%41.é&;"} {
		name, err := ParseName(text)
		must(t, err)
		wantError(t, errorOf(c.Load(t.Context(), name)), ErrNotFound)
		first := create(t, c, name)
		wantError(t, errorOf(c.Create(t.Context(), name, definition())), ErrExists)
		must(t, advance(t, c, name, first))
		wantError(t, advance(t, c, name, first), ErrConflict)
		wantError(t, advance(t, c, Name{name.Namespace, "missing"}, first), ErrNotFound)
		last := load(t, c, name)
		if m := last.Metadata; m.LastSequenceNumber != 1 || m.Properties["a"]+m.Properties["b"] != "12" {
			t.Fatalf("%+v", m)
		}
		must(t, errorOf(last.IO.Read(t.Context(), last.MetadataLocation, 1<<20)))
	}
}

func TestWrongSettingsAreRefusedWithAdvice(t *testing.T) {
	const uri = "uri=http://127.0.0.1:1 "
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_ACCESS_KEY_ID", "worker")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	for _, c := range [][2]string{
		{"", "name a directory"},
		{"type=glue", "glue.REGION.amazonaws.com/iceberg"},
		{"uri=thrift://127.0.0.1:1", `"hive" is not supported`},
		{"catalog-impl=org.apache.iceberg.nessie.NessieCatalog", "19120/iceberg"},
		{"type=hadoop warehouse=s3a://lake", "local directory"},
		{"warehouse=" + t.TempDir(), "--allow-dir"},
		{"warehouse=file://lake", "three slashes"},
		{"warehouse=lake s3.sse.type=s3", "needs a REST catalog"},
		{"type=REST", "uri: write"},
		{"uri=http://me:hush@127.0.0.1:1", "without a login"},
		{uri + "token=hush rest.auth.type=none", "another login"},
		{uri + "header.a:b=hush", "not allowed in a header"},
		{uri + "ssl.truststore.location=ca.pem", "https://"},
		{uri + "s3.access-key-id=a", "catalog.s3.secret-access-key: it is required"},
		{uri + "s3.sse.key=hush", "s3.sse.type"},
		{uri + "s3.ssl-enabled=true s3.access-key-id=a s3.endpoint=http://127.0.0.1:1", "no TLS"},
		{uri + "rest.sigv4-enabled=true", "signing-region"},
		{uri + "rest.sigv4-enabled=true client.region=us-east-1", "go only to Amazon"},
	} {
		wantRefusal(t, errorOf(tryOpen("", strings.Fields(c[0])...)), c[1])
	}
}

func TestNamesCannotChangeAPath(t *testing.T) {
	for _, text := range []string{"", "a?", "#", "..", "a/b", `a\b`, "a\x1fb", "\xff", strings.Repeat("a", 256)} {
		wantRefusal(t, errorOf(ParseName(text)), "the table name")
	}
}

func TestReferenceHasEverySetting(t *testing.T) {
	page, err := os.ReadFile("../../../../../docs/connect/iceberg-catalogs-reference.md")
	must(t, err)
	for _, s := range Settings() {
		if s.Doc != "" && !strings.Contains(string(page), "`"+strings.TrimPrefix(s.Name, prefix)+"`") {
			t.Errorf("%s is missing", s.Name)
		}
	}
}
