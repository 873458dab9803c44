// Package filter selects records by their key, by a text, or by an expression in CEL.
package filter

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/cmd/troupe/console/records/decode"
	"github.com/troupe-broker/troupe/cmd/troupe/console/records/read"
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
	// Failure is the first reason why the expression had no result for a record, as for a missing
	// field. TooLarge is the first that lies in a limit. Such records do not match.
	Failure, TooLarge error

	decoder *decode.Decoder
	// keys has the forms that the wanted key can have.
	keys       [][]byte
	text       *finder
	expression *expression
}

// New returns a filter, or the fault of the expression. The context interrupts the filter.
func New(ctx context.Context, c Conditions, decoder *decode.Decoder) (f *Filter, err error) {
	f = &Filter{decoder: decoder}
	if c.Key != "" {
		f.keys = [][]byte{[]byte(c.Key), decode.AppendString(nil, []byte(c.Key))}
		digits, isHex := strings.CutPrefix(c.Key, "0x")
		if binary, err := hex.DecodeString(digits); isHex && err == nil {
			f.keys = append(f.keys, binary)
		}
	}
	if c.Text != "" {
		f.text = newFinder(c.Text)
	}
	if c.CEL != "" {
		f.expression, err = compile(ctx, c.CEL, decoder)
	}
	return f, err
}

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
	} else {
		f.Failure = cmp.Or(f.Failure, failure)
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
	return false
}

func (f *Filter) hasText(r *read.Record) bool {
	for _, part := range [...]decode.Part{decode.Value, decode.Key} {
		if f.text.isIn(part.Of(r)) {
			return true
		}
		if converted, ok := f.decoder.Convert(r, part); ok && f.text.isIn(converted.Data) {
			return true
		}
	}
	for h := range r.EachHeader {
		if f.text.isIn(h.Key) || f.text.isIn(h.Value) {
			return true
		}
	}
	return false
}
