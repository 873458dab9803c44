package capture

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func newTestEvents(t *testing.T, value Codec) (*Events, *Table) {
	o := &Options{}
	table := &Table{Schema: "shop", Name: "a", Source: SourceSchema("Source"),
		Columns: []*Column{{Name: "k", Codec: TextCodec("")}, {Name: "v", Codec: value}}}
	if err := o.Prepare(table); err != nil {
		t.Fatal(err)
	}
	return NewEvents(o, "test"), table
}

// rowOf has a cell for each letter.
func rowOf(letters string) (row []Cell) {
	for _, letter := range letters {
		row = append(row, Cell{TextCell, string(letter)})
	}
	return row
}

func TestChunkFollowsChanges(t *testing.T) {
	for _, c := range []struct {
		mayRepeat           bool
		held, changes, want string
	}{
		{false, "1a 2a 3a", ">1b 2a> 3a>4a", "1b"},
		{true, "1a 1a 1a 1b", "1a> 1a>", "1a 1b"},
		{true, "1a 1b", "1a>1c 1c>1d >1e 1e>", "1d 1b"},
		{true, "1a 2a", "2a>1a", "1a"},
	} {
		e, table := newTestEvents(t, TextCodec(""))
		chunk := &Chunk{Key: []int{0}, MayRepeatKeys: c.mayRepeat}
		for row := range strings.FieldsSeq(c.held) {
			chunk.Hold(table, rowOf(row))
		}
		for change := range strings.FieldsSeq(c.changes) {
			before, after, _ := strings.Cut(change, ">")
			chunk.Apply(table, rowOf(before), rowOf(after))
		}
		e.AddChunk(chunk, nil)
		var rows []string
		for _, r := range e.Records {
			after, _ := r.Value.Field("after")
			rows = append(rows, fmt.Sprint(after.Value.(*connect.Struct).Values...))
		}
		if got := strings.Join(rows, " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestNoBatchFollowsADecodersError(t *testing.T) {
	fault := errors.New("malformed")
	e, table := newTestEvents(t, NewCodec(connect.TypeString, "", func(string) (any, bool) { return fault, false }))
	e.Add(table, cdc.Create, nil, rowOf("1a"), nil)
	if err := NewFeed(t.Context()).Send(t.Context(), e, nil, nil); !errors.Is(err, fault) {
		t.Errorf("got %v, want the decoder's error", err)
	}
}

func TestMisfitNeedsASetting(t *testing.T) {
	for _, c := range []struct{ settings, before, after, want string }{
		{"", "", "1z", "stop"},
		{"", "1z", "1a", "header"},
		{"accept.loss=shop.a.k", "", "1z", "stop"},
		{"accept.loss=shop.a.v", "", "1z", "field"},
		{"exact.value.headers=false", "1z", "1z", "field"},
		{"exact.value.headers=true", "", "1z", "header"},
	} {
		o := newTestOptions(t, c.settings)
		value := NewCodec(connect.TypeString, "", func(text string) (any, bool) {
			if text == "z" {
				return o.Misfit("a", text, "it does not fit")
			}
			return text, true
		})
		table := &Table{Schema: "shop", Name: "a", Source: SourceSchema("Source"),
			Columns: []*Column{{Name: "k", Codec: TextCodec("")}, {Name: "v", Codec: value}}}
		if err := o.Prepare(table); err != nil {
			t.Fatal(err)
		}
		e, got := NewEvents(o, "test"), "field"
		e.Add(table, cdc.Update, rowOf(c.before), rowOf(c.after), nil)
		if loss, stops := errors.AsType[*connect.LossError](e.err); stops && loss.Name() == "shop.a.v" {
			got = "stop"
		} else if len(e.Records[0].Headers) > len(e.Headers()) {
			got = "header"
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestCompactedTopicTakesNoTruncate(t *testing.T) {
	for _, isCompacted := range []bool{false, true} {
		e, table := newTestEvents(t, TextCodec(""))
		task := &connect.SourceTask{}
		task.IsCompacted = func(context.Context, string) (bool, error) { return isCompacted, nil }
		err := e.AddTruncate(t.Context(), task, table, nil)
		if strings.Contains(fmt.Sprint(err), skipTruncates) != isCompacted || (len(e.Records) == 0) != isCompacted {
			t.Errorf("compacted=%v: %d records, and %v", isCompacted, len(e.Records), err)
		}
	}
}
