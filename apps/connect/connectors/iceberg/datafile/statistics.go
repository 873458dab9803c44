package datafile

import (
	"bytes"
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// statistics describes a leaf in a row group or in a file.
type statistics struct {
	bytes, values, nulls, nans int64
	// least and greatest are in the plain encoding, without a length. They are nil if all values
	// are null or NaN.
	least, greatest []byte
}

func (s *statistics) memory() int { return int(unsafe.Sizeof(*s)) + len(s.least) + len(s.greatest) }

func (n *node) isReal() bool { return n.physical == format.Float || n.physical == format.Double }

func (n *node) isNumber() bool {
	return n.isReal() || n.physical == format.Int32 || n.physical == format.Int64
}

// integer reads a signed number of 4 or 8 bytes.
func integer(value []byte) int64 {
	if len(value) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(value)))
	}
	return int64(binary.LittleEndian.Uint64(value))
}

// float reads a number of 4 or 8 bytes.
func float(value []byte) float64 {
	if len(value) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(value)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(value))
}

// value returns one of the bounds as a value of a row.
func (n *node) value(plain []byte) any {
	if n.Type.Kind == spec.Decimal && n.isNumber() {
		return spec.DecimalOf(integer(plain))
	}
	return spec.ParseValue(n.Type, plain)
}

// observe takes the bounds and the NaNs of values in the plain encoding.
func (s *statistics) observe(n *node, values []byte) {
	if n.isNumber() {
		s.merge(n, observeNumbers(values, n.size, n.isReal()))
		return
	}
	compare := bytes.Compare
	if n.Type.Kind == spec.Decimal {
		compare = spec.CompareDecimals
	}
	var v, least, greatest []byte
	for len(values) > 0 {
		v, values = cutValue(values, n.size)
		switch {
		case least == nil:
			least, greatest = v, v
		case compare(v, greatest) > 0:
			greatest = v
		case compare(v, least) < 0:
			least = v
		}
	}
	s.merge(n, &statistics{least: least, greatest: greatest})
}

func observeNumbers(values []byte, size int, isReal bool) *statistics {
	s := &statistics{}
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	for ; len(values) > 0; values = values[size:] {
		v := values[:size]
		order := integer(v)
		if isReal {
			if math.IsNaN(float(v)) {
				s.nans++
				continue
			}
			order ^= order >> 63 & math.MaxInt64 // negative numbers sort in reverse
		}
		if order <= low {
			low = order
			s.least = v
		}
		if order >= high {
			high = order
			s.greatest = v
		}
	}
	return s
}

func (s *statistics) merge(n *node, other *statistics) {
	s.bytes += other.bytes
	s.values += other.values
	s.nulls += other.nulls
	s.nans += other.nans
	if other.least == nil {
		return
	}
	if s.least == nil || spec.Compare(n.Type, n.value(other.least), n.value(s.least)) < 0 {
		s.least = bytes.Clone(other.least)
	}
	if s.greatest == nil || spec.Compare(n.Type, n.value(other.greatest), n.value(s.greatest)) > 0 {
		s.greatest = bytes.Clone(other.greatest)
	}
}

func (s *statistics) bounds(n *node, width int) (lower, upper []byte) {
	if s.least == nil {
		return nil, nil
	}
	return spec.Bounds(n.Type, n.value(s.least), n.value(s.greatest), width)
}

// stored returns the statistics for the footer. Its bounds are exact or absent.
func (s *statistics) stored(n *node) format.Statistics {
	const boundsBytesMax = 2048
	stored := format.Statistics{NullCount: s.nulls}
	if s.nans > 0 || len(s.least)+len(s.greatest) > boundsBytesMax {
		return stored
	}
	if lower, _ := s.bounds(n, spec.FullWidth); lower == nil {
		return stored
	}
	stored.MinValue = s.least
	stored.MaxValue = s.greatest
	if n.isReal() && float(s.least) == 0 { // Parquet's bounds include both zeros
		stored.MinValue = append(make([]byte, n.size-1), 0x80)
	}
	if n.isReal() && float(s.greatest) == 0 {
		stored.MaxValue = make([]byte, n.size)
	}
	return stored
}

func (s *statistics) addTo(m *spec.Metrics, n *node) {
	if n.metrics == noMetrics {
		return
	}
	m.Sizes = append(m.Sizes, spec.Count{ID: n.ID, N: s.bytes})
	m.Values = append(m.Values, spec.Count{ID: n.ID, N: s.values})
	m.Nulls = append(m.Nulls, spec.Count{ID: n.ID, N: s.nulls})
	if n.isReal() {
		m.NaNs = append(m.NaNs, spec.Count{ID: n.ID, N: s.nans})
	}
	// Engines sort NaN above all numbers, and would skip it by the upper bound.
	if n.metrics == onlyCounts || s.nans > 0 {
		return
	}
	if lower, upper := s.bounds(n, int(n.metrics)); lower != nil {
		m.Lower = append(m.Lower, spec.Bound{ID: n.ID, Value: lower})
		m.Upper = append(m.Upper, spec.Bound{ID: n.ID, Value: upper})
	}
}
