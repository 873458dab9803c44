package sdk

import "testing"

func TestSerializingAnewIsNoChange(t *testing.T) {
	for _, c := range []struct{ letter, original, other string }{
		{"k30", "k30", "k32"},
		{"", "", "k"},
		{`"k30"`, "k30", "k32"},
		{`"YmFk"`, "bad", "sad"},
		{`"{\"n\":1}"`, `{"n":1}`, `{"n":2}`},
		{`{"n":30,"added":null}`, `{"dropped": 1, "n": 30}`, `{"n":32}`},
		{`{"a":[{"s":"x"}]}`, `{"a":[{"s":"x","t":1}]}`, `{"a":[{"s":"y"}]}`},
		{`[true]`, `[ true ]`, `[true,true]`},
		{`{"day":[2030,1,31],"ok":true}`, `{"day":"2030-01-31","ok":true}`, `{"ok":false}`},
		{"1.1", "1.10", "1.2"},
		{"9007199254740993", " 9007199254740993", "9007199254740992"},
		{"\x00\x00\x00\x00\x01a", "\x00\x00\x00\x00\x02ab", "\x00\x00\x00\x00\x01b"},
	} {
		letter := []byte(c.letter)
		if countChanges(letter, []byte(c.original)) != 0 || countChanges(letter, []byte(c.other)) != 1 {
			t.Errorf("%q must match %q, and not %q", c.letter, c.original, c.other)
		}
	}
}
