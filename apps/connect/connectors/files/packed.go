package files

import (
	"compress/bzip2"
	"compress/gzip"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// windowMax bounds the memory for unpacking zstd, as its own program does.
const windowMax = 128 << 20

// unpackedName returns a name without the extension of a compression that can be read.
func unpackedName(name string) string {
	switch extension := filepath.Ext(name); extension {
	case ".gz", ".bz2", ".zst", ".zstd":
		return strings.TrimSuffix(name, extension)
	}
	return name
}

func isPacked(name string) bool { return unpackedName(name) != name }

// content returns the bytes of a file from its start, without compression.
func content(file *os.File, packed bool) (io.Reader, error) {
	raw := io.NewSectionReader(file, 0, math.MaxInt64)
	if !packed {
		return raw, nil
	}
	var magic [4]byte
	if _, err := file.ReadAt(magic[:], 0); err != nil {
		return nil, err
	}
	switch {
	case string(magic[:3]) == "BZh":
		return bzip2.NewReader(raw), nil
	case string(magic[:]) == "\x28\xb5\x2f\xfd" || string(magic[1:]) == "\x2a\x4d\x18":
		// The second is a skippable frame. Without concurrency the reader needs no Close.
		return zstd.NewReader(raw, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
	}
	return gzip.NewReader(raw)
}
