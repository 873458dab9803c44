package capture

import (
	"context"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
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
// can be switched at any offset.
func (r *stream) applyMessage(ctx context.Context, m *logicalMessage) error {
	switch t, from := r.transaction, len(r.events.Records); {
	case r.messages == nil:
		return errMalformed
	case !m.isTransactional:
		if err := r.receiver.provePlace(ctx, m.lsn); err != nil {
			return err
		}
		if until := r.receiver.until; m.lsn > r.at.LSN && (until == 0 || m.lsn <= until) {
			t.source = r.sender.sourceValues(r.options.server.Database.Text, time.Now(), 0)
			t.source[sourceTransaction] = nil
			r.addMessage(m)
		}
		return r.receiver.advance(ctx, m.lsn)
	case t.commit >= r.at.LSN && m.lsn > max(t.message, t.inherited.LSN):
		r.addMessage(m)
		r.numberEvents(from, m.lsn)
		t.message = m.lsn
		r.at.notePlace(t)
	}
	return nil
}

func (r *stream) addMessage(m *logicalMessage) {
	if f := r.messages; r.options.prefixes.Allows(m.prefix) {
		content, _ := f.content.Decode(m.content)
		r.events.Records = append(r.events.Records,
			connect.Record{Topic: r.options.Prefix + ".message", Key: core.StructData(f.key, m.prefix),
				Value: core.StructData(f.value, cdc.Message, time.Now().UnixMilli(),
					r.receiver.sourceAt(f.origin, m.lsn), nil, core.StructData(f.block, m.prefix, content).Value)})
	}
}
