package mirror

import (
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestPatternsMatchAsThoseOfAShell(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	draw := func(letters string) (text string) {
		for range r.IntN(6) {
			text += string(letters[r.IntN(len(letters))])
		}
		return text
	}
	for range 20_000 {
		pattern, name := draw("a.*"), draw("a.")
		if want, _ := path.Match(pattern, name); matches(pattern, name) != want {
			t.Fatalf("%q matches %q: %t", pattern, name, !want)
		}
	}
	for pattern, valid := range map[string]bool{"orders.*": true, "*": true, "": false, ".*": false, "^a": false, "a|b": false} {
		if err := checkPatterns(nil, []string{pattern}); (err == nil) != valid {
			t.Errorf("%q: %v", pattern, err)
		}
	}
}

func TestWhichTopicsAreSelected(t *testing.T) {
	const schemas = message.SchemasTopic
	for _, one := range []struct{ topics, excluded, want []string }{
		{nil, nil, []string{"a", "b", schemas}},
		{[]string{"*"}, []string{"b"}, []string{"a", schemas}},
		{[]string{"a", "__own"}, nil, []string{"a", "__own", schemas}},
		{[]string{"a"}, []string{"a", schemas}, nil},
	} {
		d := &definition{MirrorDefinition: protocol.MirrorDefinition{Topics: one.topics, ExcludeTopics: one.excluded}}
		got := slices.DeleteFunc([]string{"a", "b", "__own", "_confluent-metrics", schemas}, func(name string) bool { return !d.selectsTopic(name) })
		if !slices.Equal(got, one.want) {
			t.Errorf("%q without %q selects %q", one.topics, one.excluded, got)
		}
	}
}
