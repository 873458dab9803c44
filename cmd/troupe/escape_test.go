package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
)

// hostile is a name with a line end, a tab, escape sequences of 7 and 8 bits, and a change of the
// text's direction.
const hostile = "Jörg\n\t\x1b[2J\u009b31m\u202e"

// TestOutputHasNoControlCharacters checks each way in which commands print names and records.
func TestOutputHasNoControlCharacters(t *testing.T) {
	const escaped = `Jörg\n\t\x1b[2J\u009b31m\u202e`
	for want, write := range map[string]func(out io.Writer){
		"NAME" + strings.Repeat(" ", 32) + "N\n" + escaped + `\xff  1` + "\n": func(out io.Writer) {
			table(out, "NAME N", func(row func(...any)) { row(hostile+"\xff", 1) })
		},
		escaped + " has 2\n":                    func(out io.Writer) { (&printer{}).printf(out, "%s has %d\n", hostile, 2) },
		"Jörg\n  \t" + `\x1b[2J\u009b31m\u202e`: func(out io.Writer) { printEscaped(out, "%v", errors.New(hostile)) },
		"Jörg\n\t" + `\x1b[2J\u009b31m\u202e`:   func(out io.Writer) { io.WriteString(escapingWriter{out}, hostile) },
	} {
		var out bytes.Buffer
		if write(&out); out.String() != want {
			t.Errorf("got  %q\nwant %q", out.String(), want)
		}
	}
}

// TestJSONHasNoControlCharacters checks that it still has the same value.
func TestJSONHasNoControlCharacters(t *testing.T) {
	var out bytes.Buffer
	var got string
	err := errors.Join((&printer{json: true}).printJSON(&out, hostile), json.Unmarshal(out.Bytes(), &got))
	if err != nil || got != hostile || strings.ContainsAny(out.String(), "\x1b\u009b\u202e") {
		t.Errorf("%q, %v", out.String(), err)
	}
}
