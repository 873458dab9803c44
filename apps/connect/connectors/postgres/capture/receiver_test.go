package capture

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// plainOptions returns options that name no server.
func plainOptions(t *testing.T, settings ...string) *options {
	t.Helper()
	required := []string{"database.hostname=none", "database.user=keeper", "database.dbname=shop", "topic.prefix=shop"}
	config, err := connect.NewConfig(Connector().Settings, connecttest.Settings(append(required, settings...)...))
	if err != nil {
		t.Fatal(err)
	}
	o, err := newOptions(&connect.Task{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// wire encodes strings as they are, and numbers by their size.
func wire(parts ...any) (data []byte) {
	for _, part := range parts {
		if text, isText := part.(string); isText {
			part = []byte(text)
		}
		data, _ = binary.Append(data, binary.BigEndian, part) // all parts have a fixed size
	}
	return data
}

func output(parts ...any) []byte { return wire("w", [24]byte{}, wire(parts...)) }

func beginAt(commit uint64) []byte { return output("B", commit, uint64(5), uint32(7)) }

func commitTo(end uint64) []byte { return output("C", [9]byte{}, end, uint64(5)) }

func keepaliveAt(lsn uint64) []byte { return wire("k", lsn, [9]byte{}) }

func TestReceiverDecodes(t *testing.T) {
	const oid = uint32(1)
	column := wire("\x01c\x00", uint32(25), int32(-1))
	described := output("R", oid, "public\x00t\x00f", uint16(2), column, column)
	row := wire(uint16(2), "t", uint32(1), "a", "t", uint32(1), "b")
	insert := output("I", oid, "N", row)
	last := history{Commit: 80, XID: 7, Micros: 5}
	for name, c := range map[string]struct {
		at       position
		messages [][]byte
		want     string
	}{
		"a keepalive moves the position only between transactions": {position{LSN: 100},
			[][]byte{keepaliveAt(110), beginAt(120), keepaliveAt(150), described, insert, commitTo(130)},
			"@110 I[] [a b] @130"},
		"an unchanged value comes from the old row": {position{LSN: 100},
			[][]byte{beginAt(120), described, output("U", oid, "O", row, "N", uint16(2), "nu")}, "U[a b] [n b]"},
		"a truncate has several tables": {position{LSN: 100},
			[][]byte{beginAt(120), output("T", uint32(2), "\x00", oid, oid+1)}, "T[] [] [1 2]"},
		"a transaction continues after its delivered changes": {position{LSN: 100, Commit: 120, Changes: 1},
			[][]byte{beginAt(120), described, insert, insert}, "I[] [a b] delivered I[] [a b]"},
		"the last transaction proves the history, and is no change": {position{LSN: 100, History: last},
			[][]byte{beginAt(80), described, insert, commitTo(90), keepaliveAt(110)}, "@110"},
		"a row has another width": {position{LSN: 100},
			[][]byte{beginAt(120), described, output("I", oid, "N", uint16(1), "n")}, errMalformed.Error()},
		"a row is cut": {position{LSN: 100},
			[][]byte{beginAt(120), described, insert[:len(insert)-1]}, errMalformed.Error()},
		"a table has no description": {position{LSN: 100}, [][]byte{beginAt(120), insert}, errMalformed.Error()},
		"a header is cut":            {position{LSN: 100}, [][]byte{insert[:20]}, errMalformed.Error()},
	} {
		o := plainOptions(t)
		r := newReceiver(&sender{options: o, events: core.NewEvents(o.Options, "postgresql"), at: &c.at}, &feedback{})
		r.beginProof(slot{})
		var got []string
		for _, data := range c.messages {
			before := c.at.LSN
			m, err := r.decode(t.Context(), data)
			if change, isChange := m.(*change); err != nil {
				got = append(got, err.Error())
			} else if isChange {
				got = append(got, formatChange(change))
			} else if c.at.LSN != before {
				got = append(got, fmt.Sprint("@", uint64(c.at.LSN)))
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func formatChange(c *change) string {
	text := fmt.Sprintf("%c%s %s", c.kind, formatRow(c.before), formatRow(c.after))
	if c.truncated != nil {
		text += fmt.Sprint(" ", c.truncated)
	}
	if c.isDelivered {
		text += " delivered"
	}
	return text
}

// formatRow has the letter of its kind for each cell without a text.
func formatRow(row []cell) string {
	var texts []string
	for _, c := range row {
		if c.Kind != core.TextCell {
			c.Text = string(c.Kind)
		}
		texts = append(texts, c.Text)
	}
	return fmt.Sprint(texts)
}
