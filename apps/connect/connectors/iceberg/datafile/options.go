package datafile

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/brotli"
	"github.com/parquet-go/parquet-go/compress/gzip"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// options are the table properties write.parquet.*.
type options struct {
	codec                                            codec
	groupBytes, pageBytes, pageRows, dictionaryBytes int
}

// codec compresses pages. Encode overwrites dst.
type codec interface {
	Encode(dst, src []byte) ([]byte, error)
	CompressionCodec() format.CompressionCodec
}

func parseOptions(properties map[string]string) (o options, err error) {
	const prefix = "write.parquet."
	o.codec, err = parseCodec(properties[prefix+"compression-codec"], properties[prefix+"compression-level"])
	number := func(name string, fallback, limit int64) int {
		n, numberErr := spec.NumberProperty(properties, prefix+name, fallback)
		err = cmp.Or(err, numberErr)
		return int(min(max(n, 1), limit))
	}
	o.groupBytes = number("row-group-size-bytes", 16<<20, 1<<30)
	o.pageBytes = number("page-size-bytes", 256<<10, 16<<20)
	o.pageRows = number("page-row-limit", 20_000, groupRowsMax)
	o.dictionaryBytes = number("dict-size-bytes", 1<<20, 16<<20)
	return o, err
}

func parseCodec(name, levelText string) (codec, error) {
	level, err := strconv.Atoi(cmp.Or(strings.TrimSpace(levelText), "0"))
	if err != nil {
		return nil, fmt.Errorf("the table property write.parquet.compression-level is %.40q, not a number", levelText)
	}
	switch strings.ToLower(strings.TrimSpace(name)) {
	case "", "zstd": // above SpeedBestCompression, an encoder takes 100 MB
		return zstdCodec(min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression)), nil
	case "snappy":
		return &parquet.Snappy, nil
	case "gzip":
		return &gzip.Codec{Level: min(max(cmp.Or(level, -1), -1), 9)}, nil
	case "brotli":
		return &brotli.Codec{Quality: min(max(level, 1), 11)}, nil
	case "lz4", "lz4_raw":
		return &parquet.Lz4Raw, nil
	case "uncompressed", "none":
		return &parquet.Uncompressed, nil
	}
	return nil, fmt.Errorf("the table property write.parquet.compression-codec is %.40q: "+
		"use zstd, snappy, gzip, lz4, brotli or uncompressed", name)
}

// zstdCodec has a window of the size of a page. That of the library takes megabytes.
type zstdCodec zstd.EncoderLevel

var zstdEncoders [zstd.SpeedBestCompression + 1]sync.Pool

func (zstdCodec) CompressionCodec() format.CompressionCodec { return format.Zstd }

func (level zstdCodec) Encode(dst, src []byte) ([]byte, error) {
	e, ok := zstdEncoders[level].Get().(*zstd.Encoder)
	if !ok {
		// The options are valid.
		e, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.EncoderLevel(level)), zstd.WithWindowSize(256<<10),
			zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true),
			zstd.WithAllLitEntropyCompression(true))
	}
	defer zstdEncoders[level].Put(e)
	return e.EncodeAll(src, dst[:0]), nil
}

// metricsMode selects what manifests hold about a column. Above 0 it is the width of bounds.
type metricsMode int

const (
	noMetrics metricsMode = iota - 1
	onlyCounts
)

func setMetricsModes(leaves []*node, properties map[string]string) error {
	const prefix = "write.metadata.metrics."
	inferred, err := spec.NumberProperty(properties, prefix+"max-inferred-column-defaults", 100)
	for _, n := range leaves {
		fallback := "truncate(16)"
		if inferred <= 0 {
			fallback = "none"
		}
		mode := cmp.Or(properties[prefix+"column."+n.name], properties[prefix+"default"], fallback)
		switch mode := strings.ToLower(strings.TrimSpace(mode)); {
		case n.repetition > 0: // no filter applies within lists and maps
			n.metrics = noMetrics
			continue
		case mode == "none":
			n.metrics = noMetrics
		case mode == "counts":
			n.metrics = onlyCounts
		case mode == "full":
			n.metrics = spec.FullWidth
		default:
			if _, err := fmt.Sscanf(mode, "truncate(%d)", &n.metrics); err != nil || n.metrics < 1 {
				return fmt.Errorf("a table property %s* is %.40q: use none, counts, truncate(16) or full", prefix, mode)
			}
		}
		inferred--
	}
	return err
}
