package delivery

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/when"
)

// formats has the parsers of headers for a value of share.header.formats.
type formats struct {
	number, delay, ttl func(string) (int64, bool)
	time               func(string) (int64, when.Reading)
}

var (
	allFormats = formats{number: when.Number, delay: when.Duration, ttl: parseTTL, time: when.Time}
	// basicFormats must read exactly what release 0.4.0 reads.
	basicFormats = formats{number: parseWhole, delay: parseMillis, ttl: parseMillis, time: parseBasicTime}
)

func formatsOf(rules *setting.ShareIndex) *formats {
	if rules.BasicFormats {
		return &basicFormats
	}
	return &allFormats
}

// parseTTL refuses negative values, which often mean "no limit".
func parseTTL(text string) (int64, bool) {
	n, ok := when.Duration(text)
	return n, ok && n >= 0
}

// basicText removes blanks and the quotes of JSON. It is empty for a text that is too long.
func basicText(text string) string {
	const bytesMax = 64
	if len(text) > bytesMax {
		return ""
	}
	return strings.Trim(text, "\" \t\r\n")
}

func parseWhole(text string) (int64, bool) {
	n, err := strconv.ParseInt(basicText(text), 10, 64)
	return n, err == nil
}

func parseMillis(text string) (int64, bool) {
	n, ok := parseWhole(text)
	return n, ok && n >= 0
}

// parseBasicTime reads milliseconds since 1970, or a time as in RFC 3339.
func parseBasicTime(text string) (int64, when.Reading) {
	if n, ok := parseMillis(text); ok {
		return n, when.Exact
	}
	t, err := time.Parse(time.RFC3339Nano, basicText(text))
	if err != nil {
		return 0, when.Unreadable
	}
	return t.Add(time.Millisecond - 1).UnixMilli(), when.Exact
}
