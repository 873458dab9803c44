package records

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// againBytesMax is the size of the largest record that fits the form, in any notation.
const againBytesMax = web.BodyMax / 4

// Notations in which people write bytes.
const (
	asText   = "text"
	asJSON   = "json"
	asSchema = "schema"
	asHex    = "hex"
	asBase64 = "base64"
	asNull   = "null"
)

func notations(null string) []web.Option {
	return []web.Option{{Value: asText, Label: "Text"}, {Value: asJSON, Label: "JSON"},
		{Value: asSchema, Label: "JSON, by the topic's schema"},
		{Value: asHex, Label: "Hex"}, {Value: asBase64, Label: "Base64"}, {Value: asNull, Label: null}}
}

// describeWritable returns the metadata of the request's topic, if the user may write to it.
func describeWritable(r *web.Request) (read.Description, error) {
	if r.Value("topic") == "" {
		return read.Description{}, web.Invalid("The URL does not specify a topic.")
	}
	if err := cmp.Or(web.ProtectOwnTopic(r.Value("topic")), provenance.CheckReserved(r, r.Value("topic"))); err != nil {
		return read.Description{}, err
	}
	d, err := read.Describe(r.Context(), r.User.Kafka, r.Value("topic"))
	if err == nil && !d.MayWrite {
		err = kerr.TopicAuthorizationFailed
	}
	return d, err
}

func (s *section) produceForm(r *web.Request) (*web.Page, error) {
	topic := r.Value("topic")
	if _, err := describeWritable(r); err != nil {
		return nil, err
	}
	values, err := s.formValues(r)
	if err != nil {
		return nil, err
	}
	form := &web.Form{Cancel: web.RecordsURL(topic), Fields: []web.Field{
		{Name: "new-key", Label: "Key", Hint: "Leave this empty for a null key."},
		{Name: "key-as", Label: "The key is", Kind: web.Choice, Options: notations("Null"), Short: true},
		{Name: "value-as", Label: "The value is", Kind: web.Choice, Options: notations("Null: a tombstone"), Short: true},
		{Name: "new-value", Label: "Value", Kind: web.Area},
		{Name: "headers", Label: "Headers", Kind: web.Area, Example: "source=console",
			Hint: "One name=value on each line. A name alone is null."},
		{Name: "headers-as", Label: "The values of headers are", Kind: web.Choice, Short: true,
			Options: []web.Option{{Value: asText, Label: "Text"}, {Value: asBase64, Label: "Base64"}}},
		{Name: "to", Label: "Partition", Example: "By the key", Short: true},
	}}
	for i := range form.Fields {
		form.Fields[i].Value = values[form.Fields[i].Name]
	}
	return &web.Page{Title: "Produce a record", Blocks: []web.Block{form},
		Parents: []web.Link{{Text: "Topics", URL: web.URL("topics")}, {Text: topic, URL: web.RecordsURL(topic)}}}, nil
}

// formValues returns what the form has at first: the record that the address names, or the
// notations that the topic's schemas suggest.
func (s *section) formValues(r *web.Request) (map[string]string, error) {
	values := map[string]string{}
	if r.HTTP.PostForm.Has("value-as") { // the frame fills in what was sent
		return values, nil
	}
	if r.Value("offset") == "" {
		for _, part := range []decode.Part{decode.Key, decode.Value} {
			if _, err := latestSchema(r, part); err == nil {
				values[part.String()+"-as"] = asSchema
			}
		}
		return values, nil
	}
	v, found, err := s.openRecord(r)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	if found.IsMasked {
		return nil, web.Errorf(http.StatusForbidden, "A masked record cannot be produced again.")
	}
	if found.Size() > againBytesMax {
		return nil, web.Invalid("The record is larger than %s. Download it, and use troupe produce.", text.Bytes(againBytesMax))
	}
	for _, part := range []decode.Part{decode.Key, decode.Value} {
		values["new-"+part.String()], values[part.String()+"-as"] = v.notate(found, part)
	}
	values["headers"], values["headers-as"], err = notateHeaders(found)
	return values, err
}

// survivesForm reports whether a browser returns a text unchanged.
func survivesForm(data []byte, forbidden string) bool {
	return decode.IsText(data) && !bytes.ContainsAny(data, forbidden)
}

// notate returns the most readable notation that gives the same bytes again.
func (v *selection) notate(r *read.Record, part decode.Part) (written, notation string) {
	data, forbidden := part.Of(r), [...]string{"\r\n", "\r"}[part]
	if data == nil {
		return "", [...]string{asText, asNull}[part]
	}
	if len(data) > 0 && survivesForm(data, forbidden) {
		return string(data), asText
	}
	if d := v.decoder.Decode(r, part); d.Format == decode.Schema && len(d.Data) <= againBytesMax && survivesForm(d.Data, forbidden) {
		if again, _, err := encodeBySchema(v.r, part, string(d.Data)); err == nil && slices.Equal(again, data) {
			return string(d.Data), asSchema
		}
	}
	return base64.StdEncoding.EncodeToString(data), asBase64
}

func notateHeaders(r *read.Record) (written, notation string, err error) {
	notation = asText
	for h := range r.EachHeader {
		if len(bytes.TrimSpace(h.Key)) != len(h.Key) || len(h.Key) == 0 || !survivesForm(h.Key, "\r\n=") {
			return "", "", web.Invalid("The form cannot hold the name of the header %q.", clip(h.Key, 40))
		}
		if !survivesForm(h.Value, "\r\n") {
			notation = asBase64
		}
	}
	var lines strings.Builder
	for h := range r.EachHeader {
		lines.Write(h.Key)
		switch {
		case h.Value == nil:
		case notation == asText:
			lines.WriteString("=" + string(h.Value))
		default:
			lines.WriteString("=" + base64.StdEncoding.EncodeToString(h.Value))
		}
		lines.WriteByte('\n')
	}
	return lines.String(), notation, nil
}
