package dbsink

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// AppendTime appends the time that a number stands for by its logical type, or else the number.
func AppendTime(dst []byte, name string, n int64) []byte {
	switch name {
	case connect.DateName, cdc.DateName:
		return appendDate(dst, n)
	case connect.TimeName, cdc.TimeName:
		return appendClock(dst, n, 1e3)
	case cdc.MicroTimeName, cdc.MicroDurationName:
		return appendClock(dst, n, 1e6)
	case cdc.NanoTimeName:
		return appendClock(dst, n, 1e9)
	case connect.TimestampName, cdc.TimestampName:
		return appendTimestamp(dst, n, 1e3)
	case cdc.MicroTimestampName:
		return appendTimestamp(dst, n, 1e6)
	case cdc.NanoTimestampName:
		return appendTimestamp(dst, n, 1e9)
	}
	return strconv.AppendInt(dst, n, 10)
}

func appendDate(dst []byte, days int64) []byte {
	switch {
	case days >= math.MaxInt32:
		return append(dst, "infinity"...)
	case days <= math.MinInt32:
		return append(dst, "-infinity"...)
	}
	t := time.Unix(days*24*60*60, 0).UTC()
	return appendEra(appendDay(dst, t), t.Year())
}

func appendTimestamp(dst []byte, n, perSecond int64) []byte {
	switch {
	case n >= cdc.Infinity:
		return append(dst, "infinity"...)
	case n <= cdc.NegativeInfinity:
		return append(dst, "-infinity"...)
	}
	t := time.Unix(n/perSecond, n%perSecond*(1e9/perSecond)).UTC()
	dst = append(appendDay(dst, t), ' ')
	return appendEra(appendClock(dst, int64(t.Sub(t.Truncate(24*time.Hour))), 1e9), t.Year())
}

// appendDay appends a date without its era. The year 0 is 1 BC.
func appendDay(dst []byte, t time.Time) []byte {
	year, month, day := t.Date()
	dst = appendPadded(dst, uint64(max(year, 1-year)), 1e4)
	dst = appendPadded(append(dst, '-'), uint64(month), 100)
	return appendPadded(append(dst, '-'), uint64(day), 100)
}

func appendEra(dst []byte, year int) []byte {
	if year <= 0 {
		return append(dst, " BC"...)
	}
	return dst
}

// appendClock appends a time of day or a duration, as hours, minutes and seconds.
func appendClock(dst []byte, n int64, perSecond uint64) []byte {
	size := uint64(n)
	if n < 0 {
		dst = append(dst, '-')
		size = -size
	}
	seconds := size / perSecond
	dst = appendPadded(dst, seconds/3600, 100)
	dst = appendPadded(append(dst, ':'), seconds/60%60, 100)
	dst = appendPadded(append(dst, ':'), seconds%60, 100)
	if size%perSecond == 0 {
		return dst
	}
	dst = appendPadded(append(dst, '.'), size%perSecond, perSecond)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	return dst
}

// appendPadded appends n with at least as many digits as the power of ten has zeros.
func appendPadded(dst []byte, n, power uint64) []byte {
	for power /= 10; power > max(n, 1); power /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendUint(dst, n, 10)
}

// AppendISO appends a date or timestamp. PostgreSQL cannot read ISO's years with a sign, or 0000.
func AppendISO(dst []byte, text string) []byte {
	if len(text) < len("0000-01-01") || text[0] != '+' && text[0] != '-' && !strings.HasPrefix(text, "0000-") {
		return append(dst, text...)
	}
	end := 1 + strings.IndexByte(text[1:], '-')
	year, err := strconv.Atoi(text[:end])
	if err != nil {
		return append(dst, text...)
	}
	return appendEra(fmt.Appendf(dst, "%04d%s", max(year, 1-year), text[end:]), year)
}
