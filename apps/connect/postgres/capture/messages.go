package capture

import (
	"context"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// messageFormat describes the events of pg_logical_emit_message.
type messageFormat struct {
	key, value, block *connect.Schema
	content           codec
	// origin is the table without a name that their field "source" has.
	origin *table
}

// newMessageFormat returns nil unless messages are wanted, and pgoutput can send them.
func (d *database) newMessageFormat() *messageFormat {
	const versionMin, name = 140000, "io.debezium.connector.postgresql.Message"
	if !d.Bool("logical.messages") || d.version < versionMin {
		return nil
	}
	f := &messageFormat{content: d.RawCodec(), origin: bareTable("", "", nil)}
	f.origin.Source = sourceSchema()
	f.key = core.StructSchema(name+"Key", core.Optional("prefix", connect.TypeString))
	f.block = core.StructSchema(name, core.Optional("prefix", connect.TypeString), core.Optional("content",
		f.content.Type))
	f.value = core.StructSchema(name+"Value", core.Required("op", connect.TypeString), core.Optional("ts_ms",
		connect.TypeInt64),
		connect.Field{Name: "source", Schema: f.origin.Source}, core.TransactionField(),
		connect.Field{Name: "message", Schema: f.block})
	return f
}

// applyMessage handles a logical message. It does not count as a change, so that logical.messages
// can be switched at any offset. Its LSN is that of its end.
func (r *stream) applyMessage(ctx context.Context, m *message) error {
	isTransactional, lsn := m.number(1) == 1, pglogrepl.LSN(m.number(8))
	prefix := m.bytes(strings.IndexByte(m.rest, 0))
	m.bytes(1)
	content := m.bytes(int(m.number(4)))
	switch t, from := &r.transaction, len(r.events.Records); {
	case m.isShort || r.messages == nil:
		return errMalformed
	case !isTransactional:
		if err := r.provePlace(ctx, lsn); err != nil {
			return err
		}
		if lsn > r.at.LSN && (r.until == 0 || lsn <= r.until) {
			t.source = r.sender.sourceValues(r.options.server.Database.Text, time.Now(), 0)
			t.source[sourceTransaction] = nil
			r.addMessage(prefix, content, lsn)
		}
		return r.advance(ctx, lsn)
	case t.commit >= r.at.LSN && lsn > max(t.message, t.inherited.LSN):
		r.addMessage(prefix, content, lsn)
		r.numberEvents(from, lsn)
		t.message = lsn
		r.notePlace()
	}
	return nil
}

func (r *stream) addMessage(prefix, text string, lsn pglogrepl.LSN) {
	if f := r.messages; r.options.prefixes.Allows(prefix) {
		content, _ := f.content.Decode(text)
		r.events.Records = append(r.events.Records,
			connect.Record{Topic: r.options.Prefix + ".message", Key: core.StructData(f.key, prefix),
				Value: core.StructData(f.value, cdc.Message, time.Now().UnixMilli(), r.sourceAt(f.origin, lsn), nil,
					core.StructData(f.block, prefix, content).Value)})
	}
}
