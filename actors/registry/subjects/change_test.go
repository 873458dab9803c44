package subjects

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
)

func replay(records []catalog.Record) *catalog.Catalog {
	e := catalog.Empty().Edit()
	for i, r := range records {
		e.Apply(r, int64(i), 0)
	}
	return e.Catalog()
}

// compacted returns the last value of each key.
func compacted(records []catalog.Record) (kept []catalog.Record) {
	for i, r := range records {
		if r.Value != nil && !slices.ContainsFunc(records[i+1:], func(later catalog.Record) bool { return string(later.Key) == string(r.Key) }) {
			kept = append(kept, r)
		}
	}
	return kept
}

var testSubjects = []string{"a", "b", ":.c:a"}

func describeCatalog(c *catalog.Catalog) string {
	var b strings.Builder
	for _, s := range testSubjects {
		fmt.Fprintln(&b, s, c.Config(s).Level, c.Mode(s), c.LastID(catalog.Context(s)), c.Skipped())
		for v := range c.Versions(s) {
			fmt.Fprintln(&b, v.Number, v.ID, v.Text, v.Deleted)
		}
	}
	return b.String()
}

func drawChange(t *rapid.T, withImports bool) *Change {
	actions := []Action{Register, Register, Register, DeleteVersion, DeleteVersion, DeleteSubject, SetConfig, DeleteConfig, SetMode, DeleteMode}
	c := &Change{Action: rapid.SampledFrom(actions).Draw(t, "action"), Subject: rapid.SampledFrom(testSubjects).Draw(t, "subject"),
		Version: rapid.Int32Range(1, 3).Draw(t, "version"), Permanent: rapid.Bool().Draw(t, "permanent"),
		Config: map[string]json.RawMessage{"compatibility": []byte(`"NONE"`)}, Mode: catalog.ReadWrite, Force: true,
		Schema: &Proposal{Text: rapid.SampledFrom([]string{`"int"`, `"long"`, `"float"`, `"double"`}).Draw(t, "schema")}}
	if withImports && rapid.Bool().Draw(t, "import") {
		c.Mode = catalog.Import
		c.Schema.ID = new(rapid.Int32Range(1, 4).Draw(t, "id"))
		c.Schema.Version = c.Version
	}
	return c
}

// The leader may fail after any record of a change, and the topic may be compacted at any time.
func TestCompactionChangesNothingAndNoIDIsUsedAgain(t *testing.T) {
	parser := parse.NewCache(1 << 20)
	rapid.Check(t, func(t *rapid.T) {
		var log []catalog.Record
		texts, withImports := map[string]string{}, rapid.Bool().Draw(t, "imports")
		for range 60 {
			d, err := Rules{Catalog: replay(log), Parser: parser}.Decide(drawChange(t, withImports))
			if err != nil {
				continue
			}
			log = append(log, d.Records[:min(len(d.Records), rapid.IntRange(1, 8).Draw(t, "written"))]...)
			log = append(log, replay(log).Upkeep()...)
			whole := replay(log)
			if got, want := describeCatalog(replay(compacted(log))), describeCatalog(whole); got != want {
				t.Fatalf("after compaction:\n%s\nbefore:\n%s", got, want)
			}
			for v := range whole.WithPrefix("") {
				id := fmt.Sprint(catalog.Context(v.Subject), v.ID)
				if !withImports && texts[id] != "" && texts[id] != v.Text {
					t.Fatalf("id %s was %s and is %s", id, texts[id], v.Text)
				}
				texts[id] = v.Text
			}
			if rapid.Bool().Draw(t, "compact") {
				log = compacted(log)
			}
		}
	})
}

func TestLimits(t *testing.T) {
	record := func(doc int) Proposal {
		return Proposal{Text: `{"type":"record","name":"R","fields":[],"doc":"` + strings.Repeat("x", doc) + `"}`}
	}
	withMetadata := record(1)
	withMetadata.Metadata = &catalog.Metadata{Properties: map[string]string{"k": strings.Repeat("x", format.TextBytesMax)}}
	for want, c := range map[string]Change{
		"split it with references":      {Subject: "s", Schema: new(record(format.TextBytesMax))},
		"with its metadata":             {Subject: "s", Schema: &withMetadata},
		"raise registry.max.bytes":      {Subject: "s", Schema: new(record(20_000))},
		"1025 bytes, and the limit":     {Subject: strings.Repeat("s", SubjectBytesMax+1), Schema: new(record(1))},
		"has more than 1000 references": {Subject: "s", Schema: &Proposal{References: make([]catalog.Reference, format.ImportsMax+1)}},
	} {
		c.Action = Register
		_, err := Rules{Catalog: catalog.Empty(), Parser: parse.NewCache(1 << 20), BytesMax: 10_000}.Decide(&c)
		if refusal, ok := errors.AsType[*Error](err); !ok || refusal.Code.Status() != 422 || !strings.Contains(refusal.Message, want) {
			t.Errorf("got %.200v, want 422 with %q", err, want)
		}
	}
}
