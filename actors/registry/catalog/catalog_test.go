package catalog

import (
	"crypto/md5"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func avroVersion(subject string, number, id int32, text string) *Version {
	return &Version{Subject: subject, Number: number, ID: id, Schema: NewSchema(format.Avro, text, nil, nil, nil)}
}

func TestKeysAreSpelledAsConfluentSpellsThem(t *testing.T) {
	for want, r := range map[string]Record{
		`{"keytype":"SCHEMA","subject":"a/<ä>\"\uD83D\uDE00","version":12,"magic":1}`: avroVersion("a/<ä>\"😀", 12, 1, `"int"`).Record(),
		`{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}`:                        DeleteSubjectRecord("s", 1),
		`{"keytype":"CONFIG","magic":0}`:                                              ConfigRecord("", Config{}),
		`{"keytype":"MODE","subject":":.c:","magic":0}`:                               ModeRecord(":.c:", Import),
		`{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}`:           ContextRecord(":.c:"),
	} {
		if string(r.Key) != want {
			t.Errorf("got %s, want %s", r.Key, want)
		}
	}
}

func TestGUIDCoversTextReferencesAndMetadata(t *testing.T) {
	metadata := &Metadata{Tags: map[string][]string{"f": {"y", "x"}}, Properties: map[string]string{"b": "2", "a": "1"}}
	rules := RuleSet{"domainRules": []byte(`[{"name":"r","kind":"CONDITION","type":"CEL","expr":"true"}]`)}
	s := NewSchema(format.Avro, "text", []Reference{{"name", "subject", 258}}, metadata, rules)
	if want := md5.Sum([]byte("textnamesubject\x00\x00\x01\x02\x01fxya1b2\x01rCONDITIONWRITEREADCELtrue")); s.GUID != want {
		t.Errorf("got %s, want %x", s.GUID, want)
	}
}

func TestQualify(t *testing.T) {
	for _, c := range [][3]string{{"", "s", "s"}, {"", ":.:s", "s"}, {":.c:", "s", ":.c:s"}, {":.c:", ":.d:s", ":.d:s"},
		{":.c:", ":.:s", "s"}, {"", ":.c", ":.c:"}, {"", ":.", ""}, {"", ":s", ":s"}} {
		if got := Qualify(c[0], c[1]); got != c[2] {
			t.Errorf("%q in %q: got %q, want %q", c[1], c[0], got, c[2])
		}
	}
}

func TestEditsLeaveEarlierCatalogsAlone(t *testing.T) {
	e, v := Empty().Edit(), avroVersion("s", 1, 1, `"int"`)
	e.Apply(v.Record(), 0, 0)
	before := e.Catalog()
	e.Apply(DeleteSubjectRecord("s", 1), 1, 0)
	before.Edit().Apply(v.Tombstone(), 1, 0)
	if before.Latest("s") == nil || e.Catalog().Latest("s") != nil || e.Catalog().Len() != 1 {
		t.Error("catalogs share changes")
	}
}

func TestRedpandasLostRacesAreSkipped(t *testing.T) {
	e := Empty().Edit()
	for offset, id := range []int32{1, 2} {
		r := avroVersion("s", 1, id, fmt.Sprint(id)).Record()
		r.Key = []byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1,"seq":0,"node":1}`)
		e.Apply(r, int64(offset), 0)
	}
	if c := e.Catalog(); c.Latest("s").ID != 1 || c.Skipped() != 1 {
		t.Errorf("got id %d with %d skipped", c.Latest("s").ID, c.Skipped())
	}
}

// FuzzApply checks that the indexes agree after any record, and that upkeep comes to an end.
func FuzzApply(f *testing.F) {
	for _, r := range []Record{avroVersion("s", 1, 2, "x").Record(), avroVersion(":.c:s", 1, 1, "x").Record(), DeleteSubjectRecord("s", 1),
		ConfigRecord("s", Config{Alias: "t"}), ModeRecord("", Import), ContextRecord(":.c:"), lastIDRecord("", 9)} {
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		e := Empty().Edit()
		for i, r := range []Record{avroVersion("s", 1, 1, `"int"`).Record(), {key, value}, {key, nil}} {
			e.Apply(r, int64(i), 0)
			for _, r := range e.Catalog().Upkeep() {
				e.Apply(r, 0, 0)
			}
			c := e.Catalog()
			if n := c.Len(); c.byID.Len() != n || c.byGUID.Len() != n || c.byText.Len() != n || c.Bytes() < 0 || c.Upkeep() != nil {
				t.Fatalf("after record %d: %d versions, %d by id, %d bytes, upkeep %q", i, n, c.byID.Len(), c.Bytes(), c.Upkeep())
			}
		}
	})
}

func BenchmarkApply(b *testing.B) {
	records := make([]Record, 100_000)
	for i := range records {
		text := fmt.Sprintf(`{"type":"record","name":"R%d","fields":[%s]}`, i, strings.Repeat(`{"name":"field","type":"string"},`, 15))
		records[i] = avroVersion(fmt.Sprint("subject-", i/10), int32(i%10+1), int32(i+1), text).Record()
	}
	for b.Loop() {
		e := Empty().Edit()
		for i, r := range records {
			e.Apply(r, int64(i), 0)
		}
	}
}
