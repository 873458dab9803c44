// Package filter selects records by their key, by a text, or by an expression in CEL.
package filter

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
)

// Conditions must all hold for a record. An empty one always does.
type Conditions struct {
	// Key is the whole key, as it is stored or shown.
	Key string
	// Text is in the key, the value or a header, in upper or lower case.
	Text string
	CEL  string
}

// Filter applies conditions, for one goroutine.
type Filter struct {
	// Failure is the first reason why the expression had no result for a record, and a missing
	// field only if there is no other. TooLarge is the first that lies in a limit. Such records do not
	// match.
	Failure, TooLarge error

	decoder *decode.Decoder
	// keys has the forms that the wanted key can have.
	keys [][]byte
	// jsonKey is the wanted key in the form of plainJSON, and binary has the bytes of a text in hex.
	jsonKey, binary []byte
	text            *finder
	expression      *expression
}

// New returns a filter, or the fault of the expression. The context interrupts the filter.
func New(ctx context.Context, c Conditions, decoder *decode.Decoder) (f *Filter, err error) {
	f = &Filter{decoder: decoder}
	if c.Key != "" {
		f.keys = [][]byte{[]byte(c.Key), decode.AppendString(nil, []byte(c.Key))}
		if binary := fromHex(c.Key); binary != nil {
			f.keys = append(f.keys, binary)
		}
		f.jsonKey = plainJSON([]byte(c.Key))
	}
	if c.Text != "" {
		f.text = newFinder(c.Text)
		f.binary = fromHex(c.Text)
	}
	if c.CEL != "" {
		f.expression, err = compile(ctx, c.CEL, decoder)
	}
	return f, err
}

// fromHex returns the bytes of a text like "0x0a0b", or nil.
func fromHex(text string) []byte {
	digits, isHex := strings.CutPrefix(strings.ToLower(strings.TrimSpace(text)), "0x")
	if binary, err := hex.DecodeString(digits); isHex && err == nil {
		return binary
	}
	return nil
}

// plainJSON returns JSON without the blanks and escapes in which a page differs from the record. It
// returns nil for other bytes.
func plainJSON(data []byte) []byte {
	var compact bytes.Buffer
	if len(data) > chunkBytes || json.Compact(&compact, data) != nil {
		return nil
	}
	return new(finder).unescape(compact.Bytes())
}

// IsMissingField reports whether a failure is only that a record lacks a field.
func IsMissingField(failure error) bool { return strings.HasPrefix(failure.Error(), "no such key") }

// Match reports whether a record meets the conditions. It fails if the expression exceeds a limit.
func (f *Filter) Match(r *read.Record) (bool, error) {
	if f.keys != nil && !f.hasKey(r) || f.text != nil && !f.hasText(r) {
		return false, nil
	}
	if f.expression == nil {
		return true, nil
	}
	matches, failure, err := f.expression.evaluate(r)
	if errors.Is(failure, errTooLarge) {
		f.TooLarge = cmp.Or(f.TooLarge, failure)
	} else if failure != nil && (f.Failure == nil || IsMissingField(f.Failure) && !IsMissingField(failure)) {
		f.Failure = failure
	}
	return matches, err
}

func (f *Filter) hasKey(r *read.Record) bool {
	converted, isConverted := f.decoder.Convert(r, decode.Key)
	for _, key := range f.keys {
		if r.Key != nil && bytes.Equal(r.Key, key) || isConverted && bytes.Equal(converted.Data, key) {
			return true
		}
	}
	if !isConverted {
		converted.Data = r.Key
	}
	// Only escapes, or blanks between tokens, let other bytes be the same JSON.
	mayDiffer := bytes.ContainsAny(converted.Data, `\{[`)
	return f.jsonKey != nil && mayDiffer && bytes.Equal(plainJSON(converted.Data), f.jsonKey)
}

// hasBinary reports whether bytes have those of a text in hex.
func (f *Filter) hasBinary(data []byte) bool {
	return len(f.binary) > 0 && bytes.Contains(data, f.binary)
}

func (f *Filter) hasText(r *read.Record) bool {
	for _, part := range [...]decode.Part{decode.Value, decode.Key} {
		if f.text.isIn(part.Of(r)) || f.hasBinary(part.Of(r)) && f.decoder.Decode(r, part).Format == decode.Hex {
			return true
		}
		if converted, ok := f.decoder.Convert(r, part); ok && f.text.isIn(converted.Data) {
			return true
		}
	}
	for h := range r.EachHeader {
		if f.text.isIn(h.Key) || f.text.isIn(h.Value) || f.hasBinary(h.Value) && !decode.IsText(h.Value) {
			return true
		}
	}
	return false
}
