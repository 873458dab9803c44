package tableread

import (
	"encoding/hex"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// appendCell appends a cell of the binary protocol in the form of its kind.
func appendCell(dst []byte, kind stored.Kind, c *mysql.Column, cell []byte) []byte {
	switch form := c.Form(); {
	case form == mysql.FormInt && c.IsUnsigned:
		return strconv.AppendUint(dst, uint64(c.Int(cell)), 10)
	case form == mysql.FormInt:
		return strconv.AppendInt(dst, c.Int(cell), 10)
	case form == mysql.FormFloat:
		return strconv.AppendFloat(dst, mysql.Float(cell), 'g', -1, 8*len(cell))
	case form == mysql.FormDateTime:
		if t, isValid := mysql.DateTimeOf(cell).Time(); isValid {
			return t.AppendFormat(dst, time.RFC3339Nano)
		}
		return append(dst, c.Text(cell)...)
	case form == mysql.FormDuration:
		return append(dst, c.Text(cell)...)
	case kind == stored.Bits:
		for bit := min(c.Length, 8*len(cell)) - 1; bit >= 0; bit-- {
			dst = append(dst, '0'+cell[len(cell)-1-bit/8]>>(bit%8)&1)
		}
		return dst
	case kind == stored.Geometry:
		return hex.AppendEncode(dst, extendedWKB(cell))
	case kind == stored.Array:
		return appendVector(dst, cell)
	case kind == stored.Decimal:
		for len(cell) > 1 && cell[0] == '0' && cell[1] != '.' { // ZEROFILL
			cell = cell[1:]
		}
	}
	return append(dst, cell...)
}

// extendedWKB moves the SRID from the start of a stored geometry into its little-endian header.
func extendedWKB(cell []byte) []byte {
	const sridEnd, headerEnd, sridFlag = 4, 9, 0x20
	if len(cell) < headerEnd {
		return cell
	}
	wkb := slices.Concat(cell[sridEnd:headerEnd], cell[:sridEnd], cell[headerEnd:])
	wkb[headerEnd-sridEnd-1] |= sridFlag
	return wkb
}

func appendVector(dst, cell []byte) []byte {
	dst = append(dst, '[')
	for i := 0; i+4 <= len(cell); i += 4 {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = strconv.AppendFloat(dst, mysql.Float(cell[i:i+4]), 'g', -1, 32)
	}
	return append(dst, ']')
}
