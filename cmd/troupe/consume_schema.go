package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// recordDecoder turns keys and values that name a schema into JSON.
type recordDecoder struct {
	client   *rest.Client
	problems io.Writer
	key      partDecoder
	value    partDecoder
	outage   rest.Outage
	asJSON   bool
	isExact  bool
	hashes   recordfile.Fingerprints
}

// partDecoder is the state for either keys or values.
type partDecoder struct {
	name    string // "key" or "value"
	subject string
	// unused is set if the format does not print the part.
	unused bool
	warned bool
	buffer []byte
}

// outagePause is how long records with unknown schemas are printed as they are stored, after the
// registry has not answered.
const outagePause = 10 * time.Second

func newRecordDecoder(client *rest.Client, topic string, problems io.Writer) *recordDecoder {
	return &recordDecoder{client: client, problems: problems, outage: rest.Outage{Pause: outagePause},
		key: partDecoder{name: "key", subject: topic + "-key"}, value: partDecoder{name: "value", subject: topic + "-value"}}
}

// format returns a format that decodes each record. plain and name are the results of parseFormat.
func (d *recordDecoder) format(ctx context.Context, plain format, name string) format {
	d.asJSON = name == "json"
	d.key.unused = !d.asJSON && !strings.Contains(name, "%k")
	d.value.unused = !d.asJSON && name != "value" && !strings.Contains(name, "%v")
	return func(w io.Writer, r *kgo.Record) error {
		key, value := d.decode(ctx, &d.key, r, r.Key), d.decode(ctx, &d.value, r, r.Value)
		if ctx.Err() != nil && (key.Err != nil || value.Err != nil) {
			return ctx.Err() // so a group does not commit the record
		}
		if d.asJSON {
			return writeDecodedJSON(w, r, key, value)
		}
		shown := *r
		if key.JSON != nil {
			shown.Key = key.JSON
		}
		if value.JSON != nil {
			shown.Value = value.JSON
		}
		return plain(w, &shown)
	}
}

func (d *recordDecoder) decode(ctx context.Context, p *partDecoder, r *kgo.Record,
	data []byte) recordfile.Decoded {
	if data == nil || p.unused {
		return recordfile.Decoded{}
	}
	part, err := d.toJSON(ctx, p, rest.Part{Subject: p.subject, IsKey: p == &d.key, Data: data, Headers: r.Headers})
	if err == nil || errors.Is(err, rest.ErrNoSchemaID) {
		return part
	}
	if !p.warned && ctx.Err() == nil {
		p.warned = true
		printEscaped(d.problems, "troupe: warning: the %s at offset %d of partition %d is printed as it is stored, "+
			"and so is each later %[1]s that cannot be decoded: %[4]v\n", p.name, r.Offset, r.Partition, withRegistryRemedy(err))
	}
	return recordfile.Decoded{Err: err}
}

func (d *recordDecoder) toJSON(ctx context.Context, p *partDecoder, part rest.Part) (recordfile.Decoded, error) {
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
		return recordfile.Decoded{}, err
	}
	decoded, err := payload.Schema.Decode(p.buffer[:0], part)
	p.buffer = decoded.JSON
	result := recordfile.Decoded{JSON: p.buffer, ID: payload.ID}
	if err == nil && d.asJSON {
		result.SchemaHash = d.hashes.Of(payload.Schema)
		var printed bytes.Buffer
		err = json.NewEncoder(jsonWriter{&printed}).Encode(json.RawMessage(p.buffer))
		result.Remainder = recordfile.RemainderOf(payload, part, bytes.TrimSpace(printed.Bytes()), d.isExact)
	}
	return result, err
}
