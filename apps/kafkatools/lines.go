package kafkatools

import (
	"bufio"
	"bytes"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// lineBytesMax is the longest line that the producer reads. No broker accepts more by default.
const lineBytesMax = 128 << 20

// newLineScanner splits lines as Java does: at a line feed, a carriage return, or both.
func newLineScanner(in io.Reader) *bufio.Scanner {
	scanner := bufio.NewScanner(in)
	scanner.Buffer(nil, lineBytesMax)
	afterReturn := false
	scanner.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		start := 0
		if afterReturn && bytes.HasPrefix(data, []byte("\n")) {
			start = 1
		}
		if i := bytes.IndexAny(data[start:], "\r\n"); i >= 0 {
			afterReturn = data[start+i] == '\r'
			return start + i + 1, data[start : start+i], nil
		}
		if atEOF && len(data) > start {
			return len(data), data[start:], nil
		}
		return 0, nil, nil
	})
	return scanner
}

// validUTF8 replaces each byte that is not UTF-8, since Java decodes text before it handles it.
func validUTF8(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return string([]rune(s))
}

// lineParser turns lines of the form "HEADERS\tKEY\tVALUE" into records.
type lineParser struct {
	topic               string
	parsesKey           bool
	parsesHeaders       bool
	ignoresErrors       bool
	keySeparator        string
	headersDelimiter    string
	headersKeySeparator string
	headersSeparator    *regexp.Regexp
	// nullMarker is the text that stands for null; nil if there is none.
	nullMarker *string
	lineNumber int
}

// newLineParser takes the reader's properties. A mistake is noted in o.err.
func newLineParser(o *options, given map[string]string) *lineParser {
	o.refuseOthers(given, `topic parse.key key.separator parse.headers headers.delimiter headers.separator headers.key.separator
		ignore.error null.marker key.serializer value.serializer`)
	defaults := map[string]string{
		"topic": o.value("topic"), "key.separator": "\t", "headers.delimiter": "\t", "headers.separator": ",",
		"headers.key.separator": ":",
	}
	for name, value := range defaults {
		if _, ok := given[name]; !ok {
			given[name] = value
		}
	}
	p := &lineParser{
		topic: given["topic"], parsesKey: isTrue(given["parse.key"]), parsesHeaders: isTrue(given["parse.headers"]),
		ignoresErrors: isTrue(given["ignore.error"]), keySeparator: given["key.separator"],
		headersDelimiter: given["headers.delimiter"], headersKeySeparator: given["headers.key.separator"],
	}
	var err error
	p.headersSeparator, err = regexp.Compile(given["headers.separator"])
	o.fail(err)
	differ := func(name string, others ...string) {
		for _, other := range others {
			o.check(given[name] != given[other], "%s and %s may not be equal", name, other)
		}
	}
	differ("headers.delimiter", "headers.separator", "headers.key.separator")
	differ("headers.separator", "headers.key.separator")
	if marker, ok := given["null.marker"]; ok {
		p.nullMarker = &marker
		differ("null.marker", "key.separator", "headers.separator", "headers.delimiter", "headers.key.separator")
	}
	return p
}

func (p *lineParser) parse(line string) (*kgo.Record, error) {
	p.lineNumber++
	rest := validUTF8(line)
	var err error
	// cut takes the next field off rest. It is nil if it is absent or null.
	cut := func(isParsed bool, separator, name string) []byte {
		if !isParsed || err != nil {
			return nil
		}
		field, after, found := strings.Cut(rest, separator)
		if found {
			rest = after
			return p.field(field)
		}
		if !p.ignoresErrors {
			err = kafkaErrorf("No %s found on line number %d: '%s'", name, p.lineNumber, line)
		}
		return nil
	}
	headers := cut(p.parsesHeaders, p.headersDelimiter, "headers delimiter")
	r := &kgo.Record{Topic: p.topic, Key: cut(p.parsesKey, p.keySeparator, "key separator")}
	r.Value = p.field(rest)
	if err == nil && headers != nil {
		r.Headers, err = p.parseHeaders(string(headers))
	}
	return r, err
}

// field returns the bytes of a key or a value, which are nil only for the null marker.
func (p *lineParser) field(text string) []byte {
	if p.nullMarker != nil && text == *p.nullMarker {
		return nil
	}
	return append([]byte{}, text...)
}

func (p *lineParser) parseHeaders(text string) (headers []kgo.RecordHeader, err error) {
	for _, pair := range withoutTrailingEmpty(p.headersSeparator.Split(text, -1)) {
		key, value, found := strings.Cut(pair, p.headersKeySeparator)
		switch {
		case !found && p.ignoresErrors:
			headers = append(headers, kgo.RecordHeader{Key: pair})
		case !found:
			return nil, kafkaErrorf("No header key separator found in pair '%s' on line number %d", pair, p.lineNumber)
		case p.field(key) == nil:
			return nil, kafkaErrorf("Header keys should not be equal to the null marker '%s' as they can't be null", key)
		default:
			headers = append(headers, kgo.RecordHeader{Key: key, Value: p.field(value)})
		}
	}
	return headers, nil
}
