package properties

import (
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string][]Property{
		"\ufeff# a \\\r\na = b,\\\r\n  c \r\n\r\n! d\re:f": {{"a", "b,c", 2}, {"e", "f", 6}},
		"# gr\xfcn\na\\ b\t c=d\ne":                        {{"a b", "c=d", 2}, {"e", "", 3}},
		`a=\u00e9\ud83d\ude00 \\ \n\ü\`:                    {{"a", "é😀 \\ \nü", 1}},
		"a=\\\n  #b\\\n\nc=d":                              {{"a", "#b", 1}, {"c", "d", 4}},
		"path=C:\\users\\new\\\nb=\\c":                     {{"path", `C:\users\new\`, 1}, {"b", "c", 2}},
	} {
		if got, err := Parse([]byte(text), "path"); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		"\na=secret\xfc":    "line 2: it is not UTF-8",
		`a=secret\u12`:      `line 1: \u needs four hexadecimal digits`,
		`a=C:\users\secret`: `write a backslash as \\`,
		"\xff\xfea\x00":     "it is UTF-16",
		"\x00a\x00=":        "it is UTF-16",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
