package recordfile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Decoder turns keys and values that name a schema into JSON.
type Decoder struct {
	// Print is nil unless the results are for a Record. It returns JSON as the file will have it.
	Print func(json.RawMessage) ([]byte, error)
	// IsExact adds the stored bytes of a part that its JSON does not restore.
	IsExact bool

	client     *rest.Client
	warn       func(error)
	key, value partDecoder
	outage     rest.Outage
	hashes     Fingerprints
}

// partDecoder is the state for either keys or values.
type partDecoder struct {
	name    string // "key" or "value"
	subject string
	warned  bool
	buffer  []byte
}

// outagePause is how long records with unknown schemas are printed as they are stored, after the
// registry has not answered.
const outagePause = 10 * time.Second

// NewDecoder returns a decoder that warns of the first key and the first value that it cannot read.
func NewDecoder(client *rest.Client, topic string, warn func(error)) *Decoder {
	return &Decoder{client: client, warn: warn, outage: rest.Outage{Pause: outagePause},
		key:   partDecoder{name: "key", subject: topic + "-key"},
		value: partDecoder{name: "value", subject: topic + "-value"}}
}

// Key decodes a record's key. The result is valid until the next call.
func (d *Decoder) Key(ctx context.Context, r *kgo.Record) Decoded {
	return d.decode(ctx, &d.key, r, r.Key)
}

// Value decodes a record's value. The result is valid until the next call.
func (d *Decoder) Value(ctx context.Context, r *kgo.Record) Decoded {
	return d.decode(ctx, &d.value, r, r.Value)
}

func (d *Decoder) decode(ctx context.Context, p *partDecoder, r *kgo.Record, data []byte) Decoded {
	if data == nil {
		return Decoded{}
	}
	part, err := d.toJSON(ctx, p, rest.Part{Subject: p.subject, IsKey: p == &d.key, Data: data, Headers: r.Headers})
	if err == nil || errors.Is(err, rest.ErrNoSchemaID) {
		return part
	}
	if !p.warned && ctx.Err() == nil {
		p.warned = true
		d.warn(fmt.Errorf("the %s at offset %d of partition %d is printed as it is stored, "+
			"and so is each later %[1]s that cannot be decoded: %[4]w", p.name, r.Offset, r.Partition, err))
	}
	return Decoded{Err: err}
}

func (d *Decoder) toJSON(ctx context.Context, p *partDecoder, part rest.Part) (Decoded, error) {
	paused := d.outage.Lasts(time.Now())
	if paused { // with an ended context the client has only its cache
		ended, end := context.WithCancel(ctx)
		end()
		ctx = ended
	}
	payload, err := d.client.Payload(ctx, part)
	if !paused {
		d.outage.Observe(err, time.Now())
	} else if errors.Is(err, context.Canceled) {
		err = d.client.Explain(d.outage.Err) // without the id of the schema that met the outage
	}
	if err != nil {
		return Decoded{}, err
	}
	decoded, err := payload.Schema.Decode(p.buffer[:0], part)
	p.buffer = decoded.JSON
	result := Decoded{JSON: p.buffer, ID: payload.ID}
	if err == nil && d.Print != nil {
		result.SchemaHash = d.hashes.Of(payload.Schema)
		var printed []byte
		printed, err = d.Print(p.buffer)
		result.Remainder = RemainderOf(payload, part, printed, d.IsExact)
	}
	return result, err
}
