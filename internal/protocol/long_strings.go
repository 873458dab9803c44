package protocol

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"strconv"
)

// StringBytesMax is the length of the longest string in a version that is not flexible.
const StringBytesMax = math.MaxInt16

// AppendCompactString appends a string of any length in the flexible encoding. kbin's function
// leaves out a string that is longer than StringBytesMax, which would damage a stored record.
func AppendCompactString(to []byte, s string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(s))+1), s...)
}

// Message is a pointer to a struct of kmsg.
type Message interface{ AppendTo([]byte) []byte }

// Append encodes a message. It returns nil if a string is too long for the message's version.
//
// kmsg refuses every string that is longer than StringBytesMax, but flexible versions can hold one,
// and a broker may have stored one. Without it, a topic with a long list of throttled replicas
// could not be described. So a copy with short stand-ins is encoded, and they are then replaced.
// Tagged fields must have no long string, because their sizes are not corrected.
func Append(to []byte, m Message) []byte {
	if encoded := m.AppendTo(to); encoded != nil {
		return encoded
	}
	var long longStrings
	encoded := long.shortened(reflect.ValueOf(m)).Interface().(Message).AppendTo(nil)
	if encoded == nil {
		return nil
	}
	return long.restore(to, encoded)
}

// A stand-in is standInPrefix and the index of its string.
const (
	standInPrefix = "\xff\x00long string "
	indexDigits   = 8
)

// longStrings are the strings that have stand-ins.
type longStrings []string

// shortened returns a copy with stand-ins. The original can share memory with other goroutines.
func (l *longStrings) shortened(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	switch kind := v.Kind(); {
	case kind == reflect.String && v.Len() > StringBytesMax:
		c.SetString(fmt.Sprintf("%s%0*d", standInPrefix, indexDigits, len(*l)))
		*l = append(*l, v.String())
	case kind == reflect.Pointer && !v.IsNil():
		c.Set(l.shortened(v.Elem()).Addr())
	case kind == reflect.Slice && v.Len() > 0 && v.Type().Elem().Kind() != reflect.Uint8:
		c.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			c.Index(i).Set(l.shortened(v.Index(i)))
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if c.Field(i).CanSet() {
				c.Field(i).Set(l.shortened(v.Field(i)))
			}
		}
	}
	return c
}

// restore appends a message with its long strings. It returns nil if a stand-in is not a compact
// string, or if a client's text imitates one.
func (l longStrings) restore(to, encoded []byte) []byte {
	const compactLength = byte(len(standInPrefix) + indexDigits + 1)
	for {
		before, after, found := bytes.Cut(encoded, []byte(standInPrefix))
		if !found {
			return append(to, encoded...)
		}
		before, isCompact := bytes.CutSuffix(before, []byte{compactLength})
		i, err := strconv.Atoi(string(after[:min(indexDigits, len(after))]))
		if !isCompact || len(after) < indexDigits || err != nil || i < 0 || i >= len(l) || l[i] == "" {
			return nil
		}
		to = AppendCompactString(append(to, before...), l[i])
		l[i] = ""
		encoded = after[indexDigits:]
	}
}
