package values

import (
	"fmt"
	"net/netip"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

// binlogReader returns the reader for a column with a type and its metadata from a table map. Cells
// come without the prefix that has their length.
func binlogReader(c *schema.Column, logType byte, meta uint16) (reader, error) {
	switch k := kindOf(c); {
	case k == kindInteger && !c.IsUnsigned:
		return readSigned, nil
	case k == kindInteger, k == kindEnum, k == kindSet:
		return readUnsigned, nil
	case k == kindYear:
		return readYear, nil
	case k == kindBit:
		return readBits, nil
	case k == kindFloat:
		return readFloat, nil
	case k == kindDecimal:
		return func(cell string) (datum, error) {
			digits, err := unpackDecimal(cell, int(meta>>8), int(meta&0xff))
			return datum{text: digits}, err
		}, nil
	case k == kindJSON:
		return readBinaryJSON, nil
	case k == kindAddress:
		return func(cell string) (datum, error) { return datum{text: addressText(c.Type, cell)}, nil }, nil
	case c.Type == "binary":
		return func(cell string) (datum, error) { return datum{text: padded(cell, c.Length)}, nil }, nil
	case k == kindTime, k == kindDate, k == kindDateTime, k == kindTimestamp:
		return temporalReader(c, logType)
	}
	return readRaw, nil
}

func readYear(cell string) (datum, error) {
	if cell == "\x00" {
		return datum{}, nil
	}
	return datum{number: 1900 + bigEndian(cell)}, nil
}

func temporalReader(c *schema.Column, logType byte) (reader, error) {
	switch logType {
	case protocol.MYSQL_TYPE_DATE, protocol.MYSQL_TYPE_NEWDATE:
		return func(cell string) (datum, error) {
			n := littleEndian(cell)
			return datum{date: date{uint16(n >> 9), uint8(n >> 5 & 15), uint8(n & 31)}}, nil
		}, nil
	case protocol.MYSQL_TYPE_DATETIME2:
		return func(cell string) (datum, error) {
			packed, err := readPacked(cell, 5, true)
			return unpackDateTime(packed), err
		}, nil
	case protocol.MYSQL_TYPE_TIME2:
		return func(cell string) (datum, error) {
			packed, err := readPacked(cell, 3, true)
			return datum{number: unpackTime(packed)}, err
		}, nil
	case protocol.MYSQL_TYPE_TIMESTAMP2:
		return func(cell string) (datum, error) {
			packed, err := readPacked(cell, 4, false)
			return instant(packed>>fractionBits, packed&fractionMask), err
		}, nil
	}
	if c.Length > 0 {
		return nil, fmt.Errorf("its %s has the format of MariaDB 5.3: run ALTER TABLE ... FORCE", c.Type)
	}
	return func(cell string) (datum, error) { return oldTemporal(logType, cell), nil }, nil
}

// oldTemporal reads the formats from before MySQL 5.6, which MariaDB still has in old tables.
func oldTemporal(logType byte, cell string) datum {
	n := signed(cell) // such as 20240229123456
	switch logType {
	case protocol.MYSQL_TYPE_TIMESTAMP:
		return instant(int64(littleEndian(cell)), 0)
	case protocol.MYSQL_TYPE_TIME:
		return datum{number: microseconds(n/1e4, n/100%100, n%100)}
	}
	return datum{date: date{uint16(n / 1e10), uint8(n / 1e8 % 100), uint8(n / 1e6 % 100)},
		number: microseconds(n/1e4%100, n/100%100, n%100)}
}

func instant(seconds, micros int64) datum {
	if seconds == 0 && micros == 0 {
		return datum{}
	}
	return timeDatum(time.Unix(seconds, micros*1000).UTC())
}

// A packed time has its microseconds in the lowest bits.
const fractionBits, fractionMask = 24, 1<<24 - 1

// readPacked reads a time whose whole seconds take some bytes. Each further byte has two digits.
func readPacked(cell string, wholeBytes int, isSigned bool) (int64, error) {
	extra := len(cell) - wholeBytes
	if extra < 0 || extra > 3 {
		return 0, errMalformed
	}
	n, sign := bigEndian(cell), int64(1)
	if isSigned {
		n -= 1 << (8*len(cell) - 1)
	}
	if n < 0 {
		n, sign = -n, -1
	}
	micros := n & (1<<(8*extra) - 1) * [...]int64{0, 1e4, 100, 1}[extra]
	return sign * (n>>(8*extra)<<fractionBits | micros), nil
}

func unpackTime(packed int64) (micros int64) {
	sign := int64(1)
	if packed < 0 {
		packed, sign = -packed, -1
	}
	n := packed >> fractionBits
	return sign * (microseconds(n>>12&1023, n>>6&63, n&63) + packed&fractionMask)
}

func unpackDateTime(packed int64) datum {
	const clockBits = fractionBits + 17
	days := packed >> clockBits
	return datum{date: date{uint16(days >> 5 / 13), uint8(days >> 5 % 13), uint8(days & 31)},
		number: unpackTime(packed & (1<<clockBits - 1))}
}

// unpackDecimal returns the digits of a DECIMAL, which has nine of them in four bytes.
func unpackDecimal(cell string, precision, scale int) (string, error) {
	const group = 9
	size := func(digits int) int { return digits/group*4 + (digits%group+1)/2 }
	whole := precision - scale
	if whole < 0 || cell == "" || len(cell) != size(whole)+size(scale) {
		return "", errMalformed
	}
	var buffer [96]byte
	digits := append(buffer[:0], "00"...) // room for the sign, and the 0 of 0.5
	isNegative := cell[0] < 0x80
	for done := 0; done < precision; {
		count := min(precision-done, group)
		if done < whole {
			count = (whole-done-1)%group + 1
		} else if done == whole {
			digits = append(digits, '.')
		}
		width := size(count)
		n := bigEndian(cell[:width])
		if done == 0 {
			n ^= 1 << (8*width - 1)
		}
		if isNegative {
			n ^= 1<<(8*width) - 1
		}
		digits = append(digits, "000000000"[:count]...)
		for i := range count {
			digits[len(digits)-1-i] += byte(n % 10)
			n /= 10
		}
		if n != 0 {
			return "", errMalformed
		}
		cell = cell[width:]
		done += count
	}
	start := 1
	for start <= whole && digits[start] == '0' {
		start++
	}
	if isNegative {
		start--
		digits[start] = '-'
	}
	return string(digits[start:]), nil
}

func addressText(typeName, cell string) string {
	b := []byte(padded(cell, 16))
	switch typeName {
	case "uuid":
		return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	case "inet4":
		return netip.AddrFrom4([4]byte(b)).String()
	}
	return netip.AddrFrom16([16]byte(b)).String()
}
