package subject

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

func TestValid(t *testing.T) {
	for s, want := range map[string][2]bool{
		"a": {true, true}, "a.b": {true, true}, "a.*": {true, false}, "a.>": {true, false}, ">": {true, false}, "a*.b>": {true, true},
		"": {}, ".": {}, "a.": {}, ".a": {}, "a..b": {}, "a b": {}, "a.>.b": {}, "a\r\n": {},
	} {
		if got := [2]bool{Valid(s), Literal(s)}; got != want {
			t.Errorf("%q: valid, literal %v, want %v", s, got, want)
		}
	}
}

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		subject, filter  string
		matches, overlap bool
	}{
		{"a.b", "a.b", true, true}, {"a.b", "a.*", true, true}, {"a.b", "a.>", true, true}, {"a.b", ">", true, true},
		{"a", "a.>", false, false}, {"a.b.c", "a.*", false, false}, {"a.b", "a.b.c", false, false}, {"a.b", "b.>", false, false},
		{"a.*", "a.b", false, true}, {"a.*", "a.>", true, true}, {"a.>", "a.*", false, true}, {"*.b", "a.*", false, true},
		{"a.>", "a.>", true, true}, {"*.c", "a.b", false, false},
	} {
		if got := Matches(c.subject, c.filter); got != c.matches {
			t.Errorf("%s matches %s: %v", c.subject, c.filter, got)
		}
		if Overlap(c.subject, c.filter) != c.overlap || Overlap(c.filter, c.subject) != c.overlap {
			t.Errorf("%s and %s: want overlap %v", c.subject, c.filter, c.overlap)
		}
	}
}

func TestPrefixOf(t *testing.T) {
	for want, filters := range map[Prefix][]string{
		"": {"a"}, "orders.": {"orders.>"}, "$KV.users.": {"$KV.users.>"}, "a.b.": {"a.b.c", "a.b.*"}, "a.": {"a.b.>", "a.bc.d"}, "x.": {"x.*.y"},
	} {
		if got := PrefixOf(filters); got != want {
			t.Errorf("%q: %q, want %q", filters, got, want)
		}
	}
	if got := PrefixOf([]string{"a.>", "b.>"}); got != "" {
		t.Errorf("subjects without a common token have the prefix %q", got)
	}
}

func TestKeys(t *testing.T) {
	for _, c := range []struct {
		prefix  Prefix
		subject string
		key     string
	}{
		{"$KV.users.", "$KV.users.anna", "anna"}, {"orders.", "orders.eu.17", "eu.17"}, {"orders.", "orders.%a%20b", "a b"},
		{"orders.", "returns.5", ".returns.5"}, {"", "a.b", "a.b"}, {"orders.", "orders.%", ""}, {"o.", "o.%%2Eo%2Ex", ".o.x"},
		{"", "größe", "größe"}, {"", "%%FF", "\xff"}, {"files.", "files.%2Fhome", ".files.%2Fhome"}, {"", "%2F.x", ".%2F.x"},
		{"files.", "files.%%252Fhome", "%2Fhome"},
	} {
		if key, ok := c.prefix.Key(c.subject); !ok || string(key) != c.key || key == nil {
			t.Errorf("%s: key %q %v, want %q", c.subject, key, ok, c.key)
		}
		if s := c.prefix.Subject([]byte(c.key)); s != c.subject {
			t.Errorf("%q: subject %s, want %s", c.key, s, c.subject)
		}
	}
	if key, ok := Prefix("a.").Key("a.%-"); key != nil || !ok || Prefix("a.").Subject(nil) != "a.%-" {
		t.Error("a record without a key has no subject of its own")
	}
	if _, ok := Prefix("a.").Key("a.%%2Eb"); ok {
		t.Error("a subject that no key has is accepted")
	}
}

// Every key has a subject of its own, and every subject that is accepted has a key of its own.
func TestMappingIsReversible(t *testing.T) {
	prefixes := rapid.SampledFrom([]Prefix{"", "a.", "a.b."})
	rapid.Check(t, func(t *rapid.T) {
		p := prefixes.Draw(t, "prefix")
		key := rapid.OneOf(rapid.SliceOf(rapid.Byte()), rapid.SliceOf(rapid.SampledFrom([]byte("ab.%-*> 2E")))).Draw(t, "key")
		s := p.Subject(key)
		if !Literal(s) {
			t.Fatalf("%q: %q is no subject", key, s)
		}
		if back, ok := p.Key(s); !ok || !bytes.Equal(back, key) || (back == nil) != (key == nil) {
			t.Fatalf("%q has the subject %q, whose key is %q", key, s, back)
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		p := prefixes.Draw(t, "prefix")
		s := string(rapid.SliceOfN(rapid.SampledFrom([]byte("ab.%-2E")), 1, 12).Draw(t, "subject"))
		if key, ok := p.Key(s + "x"); Literal(s+"x") && ok && p.Subject(key) != s+"x" {
			t.Fatalf("%q has the key %q, whose subject is %q", s, key, p.Subject(key))
		}
	})
}

func TestWildcardsInSubjectAreVisitedOnce(t *testing.T) {
	var r Routes[int]
	r.Add("*.*.*", 1)
	visits := 0
	r.Visit("*.*.*", func(int) { visits++ })
	if visits != 1 {
		t.Errorf("%d visits", visits)
	}
}

func TestRoutes(t *testing.T) {
	var r Routes[string]
	for _, f := range []string{"a.b", "a.*", "a.>", ">", "c"} {
		r.Add(f, f)
	}
	r.Add("a.b", "again")
	r.Remove("c", "c")
	for subject, want := range map[string]string{"a.b": "[> a.> a.b again a.*]", "a.b.c": "[> a.>]", "a": "[>]", "c": "[>]"} {
		if got := fmt.Sprint(r.Match(nil, subject)); got != want {
			t.Errorf("%s: %s, want %s", subject, got, want)
		}
	}
	for _, f := range []string{"a.b", "a.*", "a.>", ">"} {
		r.Remove(f, f)
	}
	r.Remove("a.b", "again")
	if len(r.root.next) != 0 {
		t.Errorf("nodes are left: %v", r.root.next)
	}
}
