package backup

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server/archive"
)

// written returns a backup with random messages, and its entries.
func written(t *testing.T) (all []byte, entries []*Entry) {
	r := rand.New(rand.NewPCG(1, 1))
	w := NewWriter()
	entries = append(entries, &Entry{Name: StateName, Time: -5, Data: []byte("{}")})
	for i := range 500 {
		data := make([]byte, r.IntN(20_000))
		for j := range data {
			data[j] = byte(r.IntN(4))
		}
		entries = append(entries, &Entry{Name: "a.b", Sequence: uint64(i + 1), Time: int64(i) << 40, Header: []byte("NATS/1.0\r\n\r\n"), Data: data})
	}
	for _, e := range entries {
		if err := w.Add(e); err != nil {
			t.Fatal(err)
		}
		all = append(all, w.Take()...)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return append(all, w.Take()...), append(entries, &Entry{})
}

// A backup that arrives in pieces has the entries that were written, and so it is for nats-server's
// own reader.
func TestEntriesReturn(t *testing.T) {
	all, want := written(t)
	r := NewReader()
	var got []*Entry
	for piece := range bytes.SplitSeq(all, []byte{7}) { // pieces of all lengths
		r.Write(append(bytes.Clone(piece), 7))
		for {
			e, err := r.Next()
			if err != nil {
				t.Fatal(err)
			}
			if e == nil {
				break
			}
			got = append(got, e)
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%d entries instead of %d", len(got), len(want))
	}
	theirs := archive.NewReader(s2.NewReader(bytes.NewReader(all)))
	for i, e := range want {
		if got[i].Name != e.Name || got[i].Sequence != e.Sequence || got[i].Time != e.Time || !bytes.Equal(got[i].Header, e.Header) || !bytes.Equal(got[i].Data, e.Data) {
			t.Fatalf("entry %d is %+v", i, got[i])
		}
		h, err := theirs.Next()
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(theirs)
		if err != nil || !reflect.DeepEqual(*h, archive.Header{Name: e.Name, Sequence: e.Sequence, Timestamp: e.Time, HeaderSize: int64(len(e.Header)), PayloadSize: int64(len(e.Data))}) ||
			len(body) != len(e.Header)+len(e.Data) {
			t.Fatalf("nats-server reads entry %d as %+v with %d bytes, %v", i, h, len(body), err)
		}
	}
}

// Bytes that are no backup, or a damaged one, are refused.
func TestDamageIsRefused(t *testing.T) {
	all, _ := written(t)
	damaged := bytes.Clone(all)
	damaged[len(damaged)/2] ^= 1
	huge := append([]byte(archive.MagicBytes), 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0, 0, 0, 0)
	for name, c := range map[string]struct {
		input []byte
		want  error
	}{"text": {[]byte("text that is not compressed"), errDamage}, "damaged": {damaged, errDamage}, "tar": {compress("meta.inf with other things"), errFormat}, "huge": {compress(string(huge)), errDamage}} {
		r := NewReader()
		r.Write(c.input)
		e, err := r.Next()
		for e != nil && err == nil {
			e, err = r.Next()
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func compress(text string) []byte {
	var b bytes.Buffer
	w := s2.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.Bytes()
}
