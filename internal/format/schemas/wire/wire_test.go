package wire

import (
	"bytes"
	"slices"
	"testing"
)

func TestIndexes(t *testing.T) {
	for want, indexes := range map[string][]int{"\x00": nil, "\x02\x02": {1}, "\x04\x02\x02": {1, 1}} {
		got, rest, err := CutIndexes(append(AppendIndexes(nil, indexes), 'x'))
		if string(AppendIndexes(nil, indexes)) != want || !slices.Equal(got, indexes) || string(rest) != "x" || err != nil {
			t.Errorf("%v: got %v, %q, %v", indexes, got, rest, err)
		}
	}
	for _, invalid := range []string{"", "\x01", "\x04\x02", "\x02\x01", "\xfe\xff\xff\xff\x0f"} {
		if _, _, err := CutIndexes([]byte(invalid)); err == nil {
			t.Errorf("%q is accepted", invalid)
		}
	}
}

func FuzzCut(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x01\x02x"))
	f.Add([]byte("\x010123456789abcdefx"))
	f.Add([]byte("\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		id, rest, ok := Cut(b)
		if ok && !bytes.Equal(append(id.Append(nil), rest...), b) || !ok && !bytes.Equal(rest, b) {
			t.Errorf("got %+v and %q", id, rest)
		}
		if guid, ok := ParseGUID(id.GUID.String()); !ok || guid != id.GUID {
			t.Errorf("%s is read as %s", id.GUID, guid)
		}
	})
}
