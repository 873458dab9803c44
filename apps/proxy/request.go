package proxy

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	recordsMax = 100_000
	// recordOverhead is about the memory of a record in the producer and in the response.
	recordOverhead = 1 << 10
	headerOverhead = 128
	// secondsMin is a Unix time of the year 2001.
	secondsMin = 1_000_000_000

	exampleBody = `{"records":[{"key":...,"value":...}]}`
)

// produceRequest is the body of a request. Keys and values are JSON until they are encoded.
type produceRequest struct {
	records    []link.Outgoing
	key, value schemaChoice
}

// parser reads a body in one pass. Its results point into the body.
type parser struct {
	body   []byte
	tokens *jsontext.Decoder
	memory *lease
}

func parseRequest(body []byte, memory *lease) (q produceRequest, err error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	// Logs have repeated names and halves of surrogate pairs, and Confluent accepts both.
	p := parser{body: body, memory: memory, tokens: jsontext.NewDecoder(bytes.NewBuffer(body),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))}
	if !utf8.Valid(body) {
		valid, at := bytes.ToValidUTF8(body, []byte("?")), int64(0)
		for valid[at] == body[at] {
			at++
		}
		return q, p.at(at, problemf(codeMalformed, "the body is not UTF-8"))
	}
	err = p.request(&q)
	end := p.tokens.InputOffset()
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch more := bytes.TrimSpace(body[end:]); {
	case isSyntax:
		return q, p.at(syntax.ByteOffset, problemf(codeMalformed, "the body is not JSON: %v", syntax.Err))
	case err != nil && err != io.EOF:
		return q, p.at(max(end-1, 0), err)
	case len(more) > 0:
		return q, p.at(end, problemf(codeMalformed, "more text follows: send one object, %s", exampleBody))
	case len(q.records) == 0:
		return q, problemf(codeInvalid, "the request has no records: send %s", exampleBody)
	}
	return q, nil
}

// at adds the line and the column of an offset to an error.
func (p *parser) at(offset int64, err error) error {
	before := p.body[:min(int(offset), len(p.body))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return fmt.Errorf("line %d, column %d: %w", bytes.Count(before, []byte("\n"))+1, utf8.RuneCount(line)+1, err)
}

func (p *parser) request(q *produceRequest) error {
	names := []string{"records", "key_schema", "key_schema_id", "value_schema", "value_schema_id"}
	return p.object(names, func(name string) (err error) {
		switch name {
		case "key_schema":
			q.key.text, err = p.schema()
		case "value_schema":
			q.value.text, err = p.schema()
		case "key_schema_id":
			q.key.id, err = p.number(name, math.MaxInt32)
		case "value_schema_id":
			q.value.id, err = p.number(name, math.MaxInt32)
		default:
			err = p.array(name, recordOverhead, func() error {
				q.records = append(q.records, link.Outgoing{Partition: link.AnyPartition})
				return p.record(&q.records[len(q.records)-1])
			})
		}
		return err
	})
}

var (
	recordFields = []string{"key", "value", "partition", "headers", "timestamp"}
	headerFields = recordFields[:2]
)

func (p *parser) record(r *link.Outgoing) error {
	return p.object(recordFields, func(name string) (err error) {
		var n int64
		switch name {
		case "key":
			r.Key, err = p.value()
		case "value":
			r.Value, err = p.value()
		case "partition":
			n, err = p.number(name, math.MaxInt32)
			r.Partition = int32(n)
		case "timestamp":
			n, err = p.number(name, math.MaxInt64/int64(time.Millisecond)) // franz-go uses nanoseconds
			r.Time = time.UnixMilli(n)
			if secondsMin <= n && n < 10*secondsMin {
				err = problemf(codeInvalid, "timestamp %d looks like seconds, and would be in 1970: send milliseconds", n)
			}
		default:
			err = p.array(name, headerOverhead, func() error { return p.header(r) })
		}
		return err
	})
}

func (p *parser) header(r *link.Outgoing) error {
	var key, value []byte
	err := p.object(headerFields, func(name string) error {
		given, err := p.value()
		if err != nil {
			return err
		}
		if name == "key" {
			key, err = fromText(given)
		} else {
			value, err = fromBase64(given)
		}
		if err != nil {
			return problemf(codeInvalid, "%s: %v", name, err)
		}
		return p.memory.spend(len(given))
	})
	if err == nil && key == nil {
		return problemf(codeInvalid, "the header has no key")
	}
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	return err
}

// object calls member for each field that is not null. It refuses unknown and repeated fields,
// whose content would be lost.
func (p *parser) object(names []string, member func(name string) error) error {
	token, err := p.tokens.ReadToken()
	if err == nil && token.Kind() != '{' {
		return problemf(codeInvalid, "expected an object with the fields %s", strings.Join(names, ", "))
	}
	for seen := 0; err == nil && p.tokens.PeekKind() != '}'; {
		var name []byte
		name, err = p.value()
		if err != nil {
			return err
		}
		name, _ = fromText(name) // an invalid name is unknown
		i := slices.Index(names, string(name))
		switch {
		case i < 0:
			return problemf(codeInvalid, "unknown field %.50q: the fields are %s", name, strings.Join(names, ", "))
		case seen&(1<<i) != 0:
			return problemf(codeInvalid, "the field %q is repeated", name)
		case p.tokens.PeekKind() == 'n':
			err = p.tokens.SkipValue()
		default:
			err = member(names[i])
		}
		seen |= 1 << i
	}
	if err == nil {
		_, err = p.tokens.ReadToken()
	}
	return err
}

// array calls element for each element, which costs overhead bytes.
func (p *parser) array(name string, overhead int, element func() error) error {
	if token, err := p.tokens.ReadToken(); err != nil || token.Kind() != '[' {
		return cmp.Or[error](err, problemf(codeInvalid, `%s must be an array of {"key":...,"value":...}`, name))
	}
	for i := 0; p.tokens.PeekKind() != ']'; i++ {
		if i == recordsMax {
			return problemf(codeTooLarge, "there are more than %s %s", text.Count(recordsMax), name)
		}
		if err := cmp.Or(p.memory.spend(overhead), element()); err != nil {
			return fmt.Errorf("%s[%d]: %w", name, i, err)
		}
	}
	_, err := p.tokens.ReadToken()
	return err
}

func (p *parser) value() ([]byte, error) {
	value, err := p.tokens.ReadValue()
	end := int(p.tokens.InputOffset())
	return p.body[end-len(value) : end : end], err
}

// number also reads a number in quotes, as Confluent does.
func (p *parser) number(name string, limit int64) (int64, error) {
	given, err := p.value()
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(string(bytes.Trim(given, `"`)), 10, 64)
	if err != nil || n < 0 || n > limit {
		return 0, problemf(codeInvalid, "%s is %.50s: write a whole number from 0 to %d", name, given, limit)
	}
	return n, nil
}

// schema reads a schema in a string, or one that is written as JSON.
func (p *parser) schema() ([]byte, error) {
	given, err := p.value()
	if unquoted, err := fromText(given); err == nil {
		return unquoted, nil
	}
	return given, err
}
