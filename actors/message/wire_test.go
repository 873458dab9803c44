package message

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// anyWireMessage draws a message for a tag and fills its fields by reflection, so that a field
// which the method fields omits comes back empty.
func anyWireMessage(t *rapid.T, of wireTag) WireMessage {
	w := newWireMessage[of]()
	fill(t, reflect.ValueOf(w).Elem())
	if m, ok := w.(*ReplicaFetched); ok && m.Producers != nil { // they take the place of the batches
		m.Batches = nil
		m.Gaps = false
		m.Ahead = nil
	}
	if m, ok := w.(*ReplicaFetched); ok && (m.Producers != nil || m.Ahead != nil) {
		m.ArrivedBy = 0
	}
	if m, ok := w.(*CommitOffsets); ok { // it does not cross between nodes
		m.Expected = nil
	}
	if m, ok := w.(*FetchOffsets); ok { // nor does this field
		m.OnlyCopies = false
		m.Client = 0
	}
	if m, ok := w.(*AlterMirrorTopics); ok {
		for i := range m.Topics {
			if m.Topics[i].Tails != nil { // no other operation has them
				m.Topics[i].Op = MirrorRejoin
			}
		}
	}
	if m, ok := w.(*ShareDescribed); ok && !m.Inspected {
		m.Totals.Cancelled = 0
		m.Totals.Unschedulable = 0
		m.Totals.Evicted = 0
		m.HeldBytes = 0
	}
	return w
}

func fill(t *rapid.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).Type() != reflect.TypeFor[Origin]() { // it stays on its node
				fill(t, v.Field(i))
			}
		}
	case reflect.Array:
		for i := range v.Len() {
			fill(t, v.Index(i))
		}
	case reflect.Slice:
		fillSlice(t, v)
	case reflect.Pointer:
		if rapid.Bool().Draw(t, "some") {
			v.Set(reflect.New(v.Type().Elem()))
			fill(t, v.Elem())
		}
	case reflect.String:
		v.SetString(rapid.String().Draw(t, "text"))
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	case reflect.Float64:
		v.SetFloat(rapid.Float64().Draw(t, "float"))
	case reflect.Uint32:
		v.SetUint(uint64(rapid.Uint32().Draw(t, "checksum")))
	case reflect.Uint8:
		v.SetUint(uint64(rapid.Byte().Draw(t, "byte")))
	default:
		n := rapid.Int64().Draw(t, "number")
		bits := v.Type().Bits()
		v.SetInt(n << (64 - bits) >> (64 - bits))
	}
}

// fillSlice draws nil, an empty slice, or elements. Raw bytes are nil where there are none.
func fillSlice(t *rapid.T, v reflect.Value) {
	n := rapid.IntRange(-1, 3).Draw(t, "length")
	if n < 0 || n == 0 && v.Type().Elem().Kind() == reflect.Uint8 {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), n, n))
	for i := range n {
		fill(t, v.Index(i))
	}
}

func TestEveryWireMessageRoundTrips(t *testing.T) {
	for of := wireRaft; int(of) < len(newWireMessage); of++ {
		t.Run(reflect.TypeOf(newWireMessage[of]()).Elem().Name(), rapid.MakeCheck(func(t *rapid.T) {
			w := anyWireMessage(t, of)
			if m, ok := w.(*ReplicaFetched); ok {
				m.PooledBuffer = nil // it does not cross between nodes
			}
			before := rapid.SliceOf(rapid.Byte()).Draw(t, "before")
			b, err := AppendWireMessage(bytes.Clone(before), w)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(b[:len(before)], before) {
				t.Fatalf("the bytes before it became %x", b[:len(before)])
			}
			back, err := DecodeWireMessage(b[len(before):])
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(back, w) {
				t.Fatalf("%#v became %#v", w, back)
			}
		}))
	}
}

// TestEveryWireMessageHasItsTag compares the constants, the table and the types: each type with a
// method tag is what the table creates for its tag.
func TestEveryWireMessageHasItsTag(t *testing.T) {
	table, err := os.ReadFile("wire_table.go")
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), "wire_tags.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	declared := 0
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Name.Name != "tag" {
			continue
		}
		declared++
		name := f.Recv.List[0].Type.(*ast.StarExpr).X.(*ast.Ident).Name
		if !strings.Contains(string(table), "func() WireMessage { return new("+name+") }") {
			t.Errorf("no tag creates a %s", name)
		}
	}
	types := map[reflect.Type]bool{} // some have several tags
	for _, create := range newWireMessage[wireRaft:] {
		types[reflect.TypeOf(create())] = true
	}
	if declared != len(types) {
		t.Errorf("%d messages declare a tag, the table has %d", declared, len(types))
	}
	for of := wireRaft; int(of) < len(newWireMessage); of++ {
		if newWireMessage[of] == nil || newWireMessage[of]().tag() != of {
			t.Errorf("tag %d creates another message", of)
		}
	}
}

func TestATruncatedOrTooLongMessageIsRefused(t *testing.T) {
	for of := wireRaft; int(of) < len(newWireMessage); of++ {
		rapid.Check(t, func(t *rapid.T) {
			w := anyWireMessage(t, of)
			b, err := AppendWireMessage(nil, w)
			if err != nil {
				t.Fatal(err)
			}
			raw := 0
			switch w := w.(type) {
			case *Raft:
				raw = len(w.Message)
			case *ReplicaFetched:
				raw = len(w.Batches) + len(w.Producers)
			case *StreamIndexRead:
				raw = len(w.Data)
			case *RepairFetched:
				raw = len(w.Batches)
			case *RefillFetched:
				raw = len(w.Batches)
			case *StreamRequest:
				raw = len(w.Data)
			case *StreamRead:
				raw = len(w.Batch)
			case *SchemasRead:
				raw = len(w.Batches)
			case *ChangeSchemas:
				raw = len(w.Change)
			case *SchemasChanged:
				raw = len(w.Response)
			case *WriteDeadLetters:
				raw = len(w.Batch)
			case *StreamResponse:
				raw = len(w.Data)
			default:
				if back, err := DecodeWireMessage(append(bytes.Clone(b), 0)); err == nil {
					t.Fatalf("a trailing byte was accepted: %#v", back)
				}
			}
			for n := range len(b) - raw {
				if back, err := DecodeWireMessage(b[:n]); err == nil {
					t.Fatalf("%d of %d bytes were accepted: %#v", n, len(b), back)
				}
			}
		})
	}
}

func TestInvalidBytesAreRefused(t *testing.T) {
	for name, b := range map[string]string{
		"nothing":                       "",
		"tag zero":                      "\x00",
		"an unknown tag":                "\xff\x00",
		"more elements than bytes":      "\x07\xdd\xff\xff\xff\xff",
		"a longer text than there is":   "\x19\x91\x00\xdb\xff\xff\xff\xff",
		"a number too big for its type": "\x18\xcf\x00\x00\x00\x01\x00\x00\x00\x00",
		"an id of 15 bytes":             "\x0a\x91\xa0\xc4\x0f0123456789abcde",
		"an id that is nil":             "\x0a\x91\xa0\xc0",
		"a text that must not be nil":   "\x19\x91\x00\xc0",
		"a text where a number belongs": "\x18\xa1x",
	} {
		if w, err := DecodeWireMessage([]byte(b)); err == nil {
			t.Errorf("%s was decoded as %#v", name, w)
		}
	}
	if _, err := AppendWireMessage(nil, nil); err == nil {
		t.Error("nil was encoded")
	}
}

func TestAFalseCountAllocatesLittle(t *testing.T) {
	b := append([]byte("\x09\xdd\x00\x0f\x00\x00"), make([]byte, 0x0f0000)...) // TopicsCreated
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := DecodeWireMessage(b); err == nil {
		t.Fatal("it was decoded")
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 64<<10 {
		t.Errorf("%d bytes were allocated for a message that is invalid at its first element", allocated)
	}
}

func TestLargeMessagesAndReplicationTakeTheBulkLane(t *testing.T) {
	for _, test := range []struct {
		w    WireMessage
		want Lane
	}{
		{nil, Control},
		{&ReplicaFetched{}, Control},
		{&ReplicaFetched{Batches: []byte{1}}, Bulk},
		{&RepairFetched{}, Control},
		{&RepairFetched{Batches: []byte{1}}, Bulk},
		{&ReplicaFetched{Ahead: &Ahead{}}, Bulk},
		{&ReplicaFetch{}, Bulk},
		{&FollowerDiskFull{}, Bulk},
		{&Raft{Message: make([]byte, raftBulkMin-1)}, Control},
		{&Raft{Message: make([]byte, raftBulkMin)}, Bulk},
		{&BrokerHeartbeat{}, Control},
	} {
		if got := LaneOf(test.w); got != test.want {
			t.Errorf("%T: lane %d, want %d", test.w, got, test.want)
		}
	}
}

func TestDecodingDoesNotCopyBatches(t *testing.T) {
	b, _ := AppendWireMessage(nil, &ReplicaFetched{Batches: []byte("batch")})
	w, err := DecodeWireMessage(b)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-1] = 'H'
	if got := string(w.(*ReplicaFetched).Batches); got != "batcH" {
		t.Errorf("they are %q, a copy", got)
	}
}

// FuzzDecodeWireMessage checks that decoding never panics, and that what it returns round-trips.
func FuzzDecodeWireMessage(f *testing.F) {
	for of := wireRaft; int(of) < len(newWireMessage); of++ {
		for seed := range 3 {
			w := rapid.Custom(func(t *rapid.T) WireMessage {
				rapid.Bool().Draw(t, "chance") // rapid wants a draw; a message may have none
				return anyWireMessage(t, of)
			}).Example(seed)
			b, err := AppendWireMessage(nil, w)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(b)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		w, err := DecodeWireMessage(b)
		if err != nil {
			return
		}
		again, err := AppendWireMessage(nil, w)
		if err != nil {
			t.Fatal(err)
		}
		back, err := DecodeWireMessage(again)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(back, w) {
			t.Fatalf("%#v became %#v", w, back)
		}
	})
}

func BenchmarkReplicaFetch(b *testing.B) {
	benchmarkWireMessage(b, &ReplicaFetch{LeaderEpoch: 7, LastFetchedEpoch: 6, LogEnd: 1 << 33, SyncedEnd: 1<<33 - 9, MaxBytes: 1 << 20})
}

func BenchmarkReplicaFetched64K(b *testing.B) {
	benchmarkWireMessage(b, &ReplicaFetched{LeaderEpoch: 7, HighWatermark: 1 << 33, DivergingEpoch: -1, DivergingEnd: -1, Batches: make([]byte, 64<<10)})
}

func benchmarkWireMessage(b *testing.B, w WireMessage) {
	buf, err := AppendWireMessage(nil, w)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("append", func(b *testing.B) {
		b.ReportAllocs()
		b.SetBytes(int64(len(buf)))
		for range b.N {
			buf, _ = AppendWireMessage(buf[:0], w)
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for range b.N {
			if _, err := DecodeWireMessage(buf); err != nil {
				b.Fatal(err)
			}
		}
	})
}
