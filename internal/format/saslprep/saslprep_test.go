package saslprep

import "testing"

func TestNormalize(t *testing.T) {
	for _, c := range []struct {
		typed, normal string
		ok            bool
	}{
		{"Secret 1", "Secret 1", true},
		{"no\u00a0break", "no break", true},
		{"cafe\u0301", "caf\u00e9", true},
		{"a\ttab", "a\ttab", false},
		{"", "", false},
	} {
		if normal, ok := Normalize(c.typed); normal != c.normal || ok != c.ok {
			t.Errorf("%+q is %+q, %t; want %+q, %t", c.typed, normal, ok, c.normal, c.ok)
		}
	}
}
