package tabular

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// arrayState is the place in a file that is one array of objects.
type arrayState uint8

const (
	noArray arrayState = iota
	inArray
	afterArray
)

const jsonBlanks = " \t\r\n"

var errBrokenValue = errors.New("the JSON value is not closed: a quote, comma or bracket is missing")

// detectArray finds out whether the file is an array of objects. Other arrays are records.
func (r *Reader) detectArray() error {
	text := strings.TrimLeft(r.text, jsonBlanks)
	rest, isArray := strings.CutPrefix(text, "[")
	rest = strings.TrimLeft(rest, jsonBlanks)
	if rest == "" && !r.isFinal && len(r.text) <= r.recordMax {
		return errMore
	}
	if isArray && !r.KeepsArrays && (rest == "" || rest[0] == '{' || rest[0] == ']') {
		r.array = inArray
	}
	return nil
}

// skipPunctuation consumes what is between values. The position stays before the end of an array,
// so that a reader that continues there sees it.
func (r *Reader) skipPunctuation() {
	for r.text != "" {
		size, lines := 1, 0
		switch c := r.text[0]; {
		case c == '\n' || c == '\r':
			_, size = lineEnd(r.text, r.isFinal)
			if size == 0 {
				return
			}
			lines = 1
		case c == ' ' || c == '\t' || c == ',' || c == '\x1e' || c == '\x1a':
		case c == '[' && r.array != noArray:
			r.array = inArray
		case c == ']' && r.array != noArray:
			r.array = afterArray
		case strings.HasPrefix(r.text, "\ufeff"):
			size = len("\ufeff")
		default:
			return
		}
		if r.array == noArray {
			r.pass(size, lines)
		} else {
			r.consume(size, lines)
		}
	}
}

func (r *Reader) parseValue() (connect.Data, error) {
	r.skipPunctuation()
	if r.text == "" && r.isFinal && r.array == inArray {
		return connect.Data{}, r.errorf("the file ends before its array does: it is cut off")
	}
	if r.text == "" || r.text == "\r" {
		return connect.Data{}, errMore
	}
	size, err := valueEnd(r.text, r.isFinal, r.array != noArray)
	isLong := size > r.recordMax || err == errMore && len(r.text) > r.recordMax
	switch {
	case err == errMore && !isLong:
		return connect.Data{}, err
	case err != nil:
		return r.refuseUnclosed(isLong)
	case isLong:
		err = fmt.Errorf("it is longer than %d bytes: raise record.max.bytes", r.recordMax)
	}
	var value any
	if err == nil {
		value, err = decodeValue(r.text[:size])
	}
	if err != nil {
		return r.refuse(size, countLines(r.text[:size]), err)
	}
	r.pass(size, countLines(r.text[:size]))
	return connect.Data{Value: value}, nil
}

func decodeValue(text string) (any, error) {
	if err := checkText(text); err != nil {
		return nil, err
	}
	value, err := convert.ParseJSON([]byte(text))
	if err == nil && value == nil {
		err = errors.New("null is no record")
	}
	return value, err
}

// refuseUnclosed passes a value whose end is unknown: its line, and the indented ones that follow.
func (r *Reader) refuseUnclosed(isLong bool) (connect.Data, error) {
	end, size := lineEnd(r.text, true)
	switch {
	case isLong && r.array == noArray && end >= r.recordMax:
		return r.refuseLongLine()
	case isLong:
		return connect.Data{}, r.errorf("the JSON value does not end within %d bytes: close it, or raise record.max.bytes", r.recordMax)
	case r.array != noArray:
		return connect.Data{}, r.errorf("%v", errBrokenValue)
	}
	for size < len(r.text) && strings.IndexByte(" \t}]", r.text[size]) >= 0 {
		_, next := lineEnd(r.text[size:], true)
		size += next
	}
	if size == len(r.text) && !r.isFinal && len(r.text) <= r.recordMax {
		return connect.Data{}, errMore
	}
	return r.refuse(size, countLines(r.text[:size]), errBrokenValue)
}

// valueEnd returns the length of the first value by its brackets. Anything but an object or array
// ends with its line.
func valueEnd(text string, isFinal, isInArray bool) (size int, err error) {
	if text[0] != '{' && text[0] != '[' {
		end, next := lineEnd(text, isFinal)
		if isInArray {
			return 0, errBrokenValue
		}
		if next == 0 {
			return 0, errMore
		}
		return end, nil
	}
	depth, last := 0, byte('[')
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch c {
		case ' ', '\t', '\r', '\n':
			continue
		case '"':
			i = stringEnd(text, i+1)
			if i < len(text) && text[i] != '"' {
				return 0, errBrokenValue
			}
		case '{', '[':
			if i > 0 && (text[i-1] == '\n' || text[i-1] == '\r') && last != '[' && last != ',' && last != ':' {
				return 0, errBrokenValue // the next record has begun
			}
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return i + 1, nil
			}
		}
		last = c
	}
	if isFinal {
		return 0, errBrokenValue
	}
	return 0, errMore
}

// stringEnd returns the place of a closing quote, or of a line end before it, or the text's length.
func stringEnd(text string, i int) int {
	for ; i < len(text); i++ {
		switch text[i] {
		case '"', '\n', '\r':
			return i
		case '\\':
			if i+1 < len(text) && text[i+1] >= ' ' {
				i++
			}
		}
	}
	return i
}
