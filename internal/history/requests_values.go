package history

import (
	"bytes"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// payload is the record batches of one partition, or the body of a NATS message.
type payload struct {
	bytes   []byte
	batches bool
}

var decompressor = kgo.DefaultDecompressor()

// values returns the values of the records.
func (p payload) values() (all [][]byte) {
	if !p.batches {
		return [][]byte{p.bytes}
	}
	fetched := kmsg.FetchResponseTopicPartition{RecordBatches: p.bytes}
	decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &fetched, decompressor, nil)
	for _, r := range decoded.Records {
		all = append(all, r.Value)
	}
	return all
}

// valuesShown is how many values a request shows, and valueMax how many bytes of each.
const (
	valuesShown = 3
	valueMax    = 60
)

// decodeValues sets Values and HasWrong. A value that contains wrong is shown first.
func (q *Request) decodeValues(wrong string) {
	var shown []string
	for _, p := range q.payloads {
		for _, v := range p.values() {
			switch {
			case !q.HasWrong && ContainsWord(v, wrong):
				q.HasWrong = true
				shown = append([]string{quote(v)}, shown[:min(len(shown), valuesShown-1)]...)
			case len(shown) < valuesShown:
				shown = append(shown, quote(v))
			}
		}
	}
	if len(shown) > 0 && q.Records > len(shown) {
		shown = append(shown, "...")
	}
	q.Values = strings.Join(shown, ", ")
	q.payloads = nil
}

func quote(value []byte) string {
	if len(value) > valueMax {
		return strconv.Quote(string(value[:valueMax])) + "..."
	}
	return strconv.Quote(string(value))
}

// ContainsWord reports whether value contains word without a letter or digit next to it: "order 12"
// does not contain "order 1".
func ContainsWord(value []byte, word string) bool {
	inWord := func(r rune, _ int) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for from := 0; word != ""; from++ {
		at := bytes.Index(value[from:], []byte(word))
		if at < 0 {
			break
		}
		from += at
		if !inWord(utf8.DecodeLastRune(value[:from])) && !inWord(utf8.DecodeRune(value[from+len(word):])) {
			return true
		}
	}
	return false
}
