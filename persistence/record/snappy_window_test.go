package record

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/klauspost/compress/snappy"
)

// nearBlock compresses src as one block whose copies stay within 64 KiB, as librdkafka does.
func nearBlock(src []byte) []byte {
	block := binary.AppendUvarint(nil, uint64(len(src)))
	for ; len(src) > 0; src = src[min(len(src), 64<<10):] {
		block = append(block, elementsOf(snappy.Encode(nil, src[:min(len(src), 64<<10)]))...)
	}
	return block
}

// randomBlock returns a valid block with every kind of element, and copies up to a distance.
func randomBlock(r *rand.Rand, reach int) []byte {
	var elements []byte
	size := 0
	for size <= wholeBlockBytesMax {
		length, offset := 1+r.IntN(snappyCopyMax), 1+r.IntN(max(min(size, []int{5, reach}[r.IntN(2)]), 1))
		switch {
		case size == 0 || r.IntN(5000) == 0:
			length = 1 + r.IntN(3*windowStepBytes)
			elements = binary.LittleEndian.AppendUint32(append(elements, 63<<2), uint32(length-1))
			for range length {
				elements = append(elements, byte(r.Uint32()))
			}
		case length == 1:
			elements = append(elements, 0, byte(r.Uint32()))
		case offset < 1<<11 && length >= 4 && length < 12:
			elements = append(elements, byte(offset>>8<<5|(length-4)<<2|1), byte(offset))
		case offset < 1<<16:
			elements = binary.LittleEndian.AppendUint16(append(elements, byte((length-1)<<2|2)), uint16(offset))
		default:
			elements = binary.LittleEndian.AppendUint32(append(elements, byte((length-1)<<2|3)), uint32(offset))
		}
		size += length
	}
	return append(binary.AppendUvarint(nil, uint64(size)), elements...)
}

func TestAWindowReadsWhatTheLibraryReads(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var blocks [][]byte
	for _, reach := range []int{1, 1000, 64 << 10, 1 << 20} {
		block := randomBlock(r, reach)
		if needed := snappyMemory(block); needed > wholeBlockBytesMax {
			t.Errorf("copies from %d bytes before need %d bytes", reach, needed)
		}
		damaged := bytes.Clone(block)
		damaged[len(damaged)-1-r.IntN(100)] ^= 0xff
		blocks = append(blocks, block, block[:len(block)-1], damaged)
	}
	// S2 repeats the last offset with an offset of zero.
	elements := append(elementsOf(blocks[0]), 1, 0)
	size, _ := snappy.DecodedLen(blocks[0])
	blocks = append(blocks, append(binary.AppendUvarint(nil, uint64(size+4)), elements...))
	for i, block := range blocks {
		want, wantErr := snappy.Decode(nil, block)
		got, err := Decompress(Snappy, nil, block, 1<<30)
		if (err == nil) != (wantErr == nil) || (err == nil && !bytes.Equal(got, want)) {
			t.Errorf("block %d: %d bytes and %v, want %d and %v", i, len(got), err, len(want), wantErr)
		}
	}
}

func TestALargeSnappyBlockIsStreamedOrRefused(t *testing.T) {
	const size = 16 << 20
	defer LimitMemory(decoderMemory.BytesMax())
	LimitMemory(size / 8)
	value := make([]byte, size)
	build := NewBuilder(0)
	build.Add(1, nil, value)
	plain := built(build)
	validator := Validator{MaxDecompressedBytes: 1 << 30}

	near := reframed(plain, Snappy, nearBlock(plain.Records()))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, refusal := validator.Validate(near)
	runtime.ReadMemStats(&after)
	if spent := after.TotalAlloc - before.TotalAlloc; refusal != nil || got.Bytes < size || spent > size/4 {
		t.Errorf("%+v, %v, and %d bytes were allocated", got, refusal, spent)
	}

	// The last zeros of the value are copied from its start. The count of headers follows.
	const copied, offset = 10, size - 100
	records := plain.Records()
	block := binary.AppendUvarint(nil, uint64(len(records)))
	block = append(block, elementsOf(nearBlock(records[:len(records)-copied]))...)
	block = binary.LittleEndian.AppendUint32(append(block, (copied-1)<<2|3), offset)
	far := reframed(plain, Snappy, block)
	if _, refusal := validator.Validate(far); refusal == nil || refusal.Code != messageTooLarge {
		t.Errorf("a block that must be in memory as a whole gets %v", refusal)
	}
	if _, err := Inspect(far, 1<<30); err != nil {
		t.Errorf("such a batch cannot be read once it is stored: %v", err)
	}
}
