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

// basicFormats must read exactly what release 0.4.0 reads, and printedFormats what 0.5.0 reads.
var (
	basicFormats   = formats{number: parseWhole, delay: parseMillis, ttl: parseMillis, time: parseBasicTime}
	printedFormats = formatsWith(when.PrintedDuration)
	allFormats     = formatsWith(when.Duration)
)

func formatsOf(rules *setting.ShareIndex) *formats {
	switch rules.Formats {
	case "basic":
		return &basicFormats
	case "all":
		return &allFormats
	}
	return &printedFormats
}

func formatsWith(duration func(string) (int64, bool)) formats {
	ttl := func(text string) (int64, bool) {
		n, ok := duration(text)
		return n, ok && n >= 0 // a negative TTL often means "no limit"
	}
	return formats{number: when.Number, delay: duration, ttl: ttl, time: when.Time}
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
