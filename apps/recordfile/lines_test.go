package recordfile

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestTextReader(t *testing.T) {
	for _, c := range []struct {
		saved string
		want  []string
	}{
		{"", nil},
		{"a\nb\n", []string{"a", "b"}},
		{"a\nb", []string{"a", "b"}},
		{"a\r\nb\r\n", []string{"a", "b"}},
		{"a\r\nb\n\r\n\n", []string{"a", "b", "", ""}},
		{"\ufeffa\r\nb", []string{"a", "b"}},
		{"\ufeff", []string{""}},
		{"a\n\ufeffb\n", []string{"a", "\ufeffb"}}, // only the first is a byte order mark
		{"a\rb\n", []string{"a\rb"}},
		{"\x00\x01\x02\n\x00", []string{"\x00\x01\x02", "\x00"}},
	} {
		if got, err := allLines(c.saved); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%q is read as %q, %v; want %q", c.saved, got, err, c.want)
		}
	}
}

func TestUTF16IsRefusedByName(t *testing.T) {
	for _, saved := range []string{"hello\r\n", "hé\n", "no end", "日本 ok\n"} {
		for _, mark := range []string{"\ufeff", ""} {
			little, big := "", ""
			for _, u := range utf16.Encode([]rune(mark + saved)) {
				little += string([]byte{byte(u), byte(u >> 8)})
				big += string([]byte{byte(u >> 8), byte(u)})
			}
			if mark == "" && strings.ContainsRune(saved, '日') {
				continue // it looks like other bytes
			}
			for _, encoded := range []string{little, big} {
				if _, err := allLines(encoded); !errors.Is(err, ErrUTF16) {
					t.Errorf("%q: %v; want an error that names UTF-16", encoded, err)
				}
			}
		}
	}
}

func allLines(saved string) (all []string, err error) {
	for lines := NewLineReader(strings.NewReader(saved)); ; {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
		all = append(all, string(line))
	}
}
