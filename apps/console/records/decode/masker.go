package decode

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// maskedHeadersMax limits the headers of a masked record. One placeholder stands for the rest.
const maskedHeadersMax = 1000

// placeHeaders have the topic or group of a dead letter, whose name may contain that of a field.
var placeHeaders = []string{"dead-letter-topic", groupHeader, protocol.DeadTopicHeader, protocol.DeadGroupHeader,
	"__connect.errors.topic"}

// Masker replaces the records of a topic by what a user may see of them, as soon as they are read.
// Searches, filters, decoders and exports get only its result, so none can reveal masked content.
// It is for one goroutine.
type Masker struct {
	user    *web.User
	origins *origins
	// isReserved is set if the topic's values are hidden whatever the rules are.
	isReserved bool
	// decoder ignores the user's choice of formats, with which a field could lose its name.
	decoder *Decoder
}

// NewMasker returns the masker of a user for a topic. The context ends its requests for schemas.
func NewMasker(ctx context.Context, user *web.User, topic string) *Masker {
	finder := provenance.New(ctx, user)
	return &Masker{user: user, isReserved: finder.HidesValues(topic), origins: newOrigins(finder, user.Masks, topic),
		decoder: New(ctx, topic, user.Registry, Auto, Auto)}
}

// IsReserved reports whether values are hidden because the topic is internal or may be Connect's.
func (m *Masker) IsReserved() bool { return m.isReserved }

// CoversTopic reports whether all records of the topic are masked.
func (m *Masker) CoversTopic() bool { return m.isReserved || m.origins.own != nil }

// CoversKeys reports whether all keys of the topic are masked.
func (m *Masker) CoversKeys() bool { return m.origins.own != nil && m.origins.own.Key }

// Apply returns a masked copy of a record, or the record itself if no rule covers it.
func (m *Masker) Apply(r *read.Record) *read.Record {
	applied := m.maskOf(r)
	if applied == nil {
		return r
	}
	masked := r.WithHeaders(m.maskHeaders(applied, r))
	masked.IsMasked = true
	masked.Key = m.maskPart(applied, r, Key)
	masked.Value = m.maskPart(applied, r, Value)
	return masked
}

// Content returns the masked key and value of a record that another client has read.
func (m *Masker) Content(from *kgo.Record) (key, value []byte) {
	var headers []read.Header
	for _, h := range from.Headers {
		headers = append(headers, read.Header{Key: []byte(h.Key), Value: h.Value})
	}
	r := new(read.Record).WithHeaders(headers)
	r.Key = from.Key
	r.Value = from.Value
	r = m.Apply(r)
	return r.Key, r.Value
}

func (m *Masker) maskOf(r *read.Record) *mask.Mask {
	applied := m.origins.maskOf(r)
	if m.isReserved || provenance.HidesRecord(m.user, r) {
		applied = new(*cmp.Or(applied, &mask.Mask{}))
		applied.Value = true
	}
	return applied
}

func (m *Masker) maskPart(applied *mask.Mask, r *read.Record, part Part) []byte {
	stored := part.Of(r)
	if len(stored) == 0 {
		return stored
	}
	if part == Key && applied.Key || part == Value && applied.Value {
		return []byte(mask.Placeholder)
	}
	d, isConverted := m.decoder.Convert(r, part)
	if !isConverted {
		d = Decoded{Data: stored, Err: d.Err}
	}
	content, err := d.completeData()
	switch {
	case err != nil:
		return []byte(mask.Placeholder)
	case !applied.HasFields():
		return bytes.Clone(content)
	case d.Err != nil:
		return []byte(mask.Placeholder)
	case part == Key:
		return maskLabel(applied, content)
	}
	return applied.JSON(content)
}

// completeData returns Data with the numbers and default values that a filter expects.
func (d Decoded) completeData() ([]byte, error) {
	if d.completer == nil {
		return d.Data, nil
	}
	value, err := d.Value()
	if err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

// maskLabel masks the fields of a key or a header's value. Unlike a record's value, it stays
// visible if it is plain text that names no masked field.
func maskLabel(applied *mask.Mask, data []byte) []byte {
	switch {
	case !applied.HasFields():
		return data
	case len(data) > mask.BytesMax || !IsText(data) || bytes.ContainsAny(data, "{[") && json.Valid(data) || applied.Mentions(string(data)):
		return applied.JSON(data)
	}
	return bytes.Clone(data)
}

// maskHeaders leaves a copy only the headers that are known to be harmless, since its writer can
// have put the error or the payload under any name.
func (m *Masker) maskHeaders(applied *mask.Mask, r *read.Record) (headers []read.Header) {
	for h := range r.EachHeader {
		name, kind := string(h.Key), m.origins.classify(h.Key)
		mayQuote := !kind.IsHarmless && (applied.IsCopy || kind.IsAboutError)
		hasSubject := name == "Nats-Subject" || name == "Nats-Stream-Source" // a subject ends in the key
		switch {
		case len(headers) == maskedHeadersMax:
			return append(headers, read.Header{Key: []byte(mask.Placeholder)})
		case name == wire.KeyHeader || name == wire.ValueHeader: // the copy is decoded already
			continue
		case applied.Mentions(name), mayQuote, applied.Key && hasSubject:
			h.Value = []byte(mask.Placeholder)
		case !slices.Contains(placeHeaders, name):
			h.Value = maskLabel(applied, h.Value)
		}
		headers = append(headers, h)
	}
	return headers
}
