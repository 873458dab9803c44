package records

import (
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Limits of an export. The template of the footer states them.
const (
	exportRecordsMax = 1_000_000
	exportBytesMax   = 1 << 30
	// exportRecordBytesMax is the size of the largest record whose content is exported.
	exportRecordBytesMax = 4 << 20
	// exportPieceBytes is how much is collected before it is sent.
	exportPieceBytes = 2 << 20
)

var errExportLimit = errors.New("an export ends after 1,000,000 records or 1 GiB")

func exportLinks(r *web.Request, low, high read.Cursor) (links []web.Link) {
	for _, format := range []web.Option{{Value: "jsonl", Label: "JSON lines"}, {Value: "csv", Label: "CSV"}} {
		links = append(links, web.Link{Text: "This page as " + format.Label,
			URL: address(r, "records-export", "format", format.Value, "after", low.String(), "before", high.String())},
			web.Link{Text: "All pages as " + format.Label, URL: address(r, "records-export", "format", format.Value)})
	}
	return links
}

// exporter writes records to a file. If any are missing, its last line has the reasons.
type exporter struct {
	*selection
	w http.ResponseWriter
	// piece has what is not sent yet. table writes into it, and is nil for JSON lines.
	piece bytes.Buffer
	table *csv.Writer

	records, bytes, tooLarge int64

	hashes recordfile.Fingerprints
	// cluster is the cluster's ID, once a record has needed it.
	cluster string
}

func (s *section) export(w http.ResponseWriter, r *web.Request) error {
	v, err := s.open(r, r.Value("uncommitted") != "")
	if err != nil {
		return err
	}
	defer v.Close()
	low, high, err := v.exportBounds()
	if err != nil || r.HTTP.Method == http.MethodHead {
		return explain(err)
	}
	e := &exporter{selection: v, w: w}
	if r.Value("format") == "csv" {
		e.table = csv.NewWriter(&e.piece)
		names := strings.Fields("partition offset time key key_format value value_format headers note")
		for _, c := range v.columns {
			names = append(names, c.fullName())
		}
		e.writeRow(names...)
	}
	lost, err := v.Each(r.Context(), low, high, e.add, e.send)
	if err != nil && e.records == 0 && e.bytes == 0 {
		return explain(err)
	}
	if reasons := e.shortfalls(lost, err); len(reasons) > 0 {
		e.writeIncomplete(strings.Join(reasons, "; "))
	}
	if e.send() != nil || r.Context().Err() != nil {
		panic(http.ErrAbortHandler) // the browser must not take the file for whole
	}
	return nil
}

func (v *selection) exportBounds() (low, high read.Cursor, err error) {
	low, err = v.beginning()
	high = v.end()
	if v.isNewestFirst() {
		low, high = v.start(), low
	}
	if err == nil {
		low, err = v.cursor("after", low)
	}
	if err == nil {
		high, err = v.cursor("before", high)
	}
	return low, high, err
}

func (e *exporter) shortfalls(lost int64, err error) (reasons []string) {
	if err != nil {
		reasons = append(reasons, explain(err).Error())
	}
	for _, notice := range e.omissions() {
		reasons = append(reasons, notice.Title+": "+notice.Detail)
	}
	if held, isOnePage := e.held(), e.r.Value("before") != ""; held > 0 && !isOnePage {
		reasons = append(reasons, "an open transaction holds back the newest "+text.Plural(held, "record")+", committed ones too")
	}
	if lost > 0 {
		reasons = append(reasons, text.Plural(lost, "record")+" had been deleted before the export reached them")
	}
	if e.tooLarge > 0 {
		reasons = append(reasons, "the content of "+text.Plural(e.tooLarge, "record")+" above 4 MiB is left out")
	}
	return reasons
}

// send writes the piece, and before the first one the head of the response.
func (e *exporter) send() error {
	// Not every writer has a deadline.
	_ = http.NewResponseController(e.w).SetWriteDeadline(time.Now().Add(writeTimeout))
	if e.w.Header().Get("Content-Disposition") == "" {
		if e.table != nil {
			web.BeginCSV(e.w, e.Topic.Topic)
		} else {
			web.Attach(e.w, "application/jsonl", e.Topic.Topic+".jsonl")
		}
	}
	sent, err := e.piece.WriteTo(e.w)
	e.bytes += sent
	return err
}

func (e *exporter) add(r *read.Record) (more bool, err error) {
	if matches, err := e.filter.Match(r); !matches || err != nil {
		return true, err
	}
	if e.records >= exportRecordsMax || e.bytes >= exportBytesMax {
		return false, fmt.Errorf("%w, here before offset %d of partition %d", errExportLimit, r.Offset, r.Partition)
	}
	e.records++
	parts, headers, note := [2]exported{{format: "omitted"}, {format: "omitted"}}, []byte("null"), string(r.State)
	fields := make([]string, len(e.columns))
	var further []byte
	if r.Size() <= exportRecordBytesMax {
		key, value := e.decoder.Decode(r, decode.Key), e.decoder.Decode(r, decode.Value)
		parts = [2]exported{newExported(key), newExported(value)}
		for i, cell := range e.cells(r, key, value) {
			fields[i] = string(newExported(cell).data)
		}
		headers = headersJSON(r)
		if e.table == nil {
			further, err = e.importFields(r, [2]decode.Decoded{key, value}, parts)
			if err != nil {
				return false, err
			}
		}
	} else {
		e.tooLarge++
	}
	at := web.Time(r.Time()).Text
	if e.table != nil {
		e.writeRow(append([]string{strconv.Itoa(int(r.Partition)), strconv.FormatInt(r.Offset, 10), at,
			string(parts[0].data), parts[0].format, string(parts[1].data), parts[1].format, string(headers), note},
			fields...)...)
		return e.piece.Len() < exportPieceBytes, nil
	}
	fmt.Fprintf(&e.piece, `{"partition":%d,"offset":%d,"topic":%q%s`, r.Partition, r.Offset, e.Topic.Topic, further)
	fmt.Fprintf(&e.piece, `,"time":%q,"key":%s,"key_format":%q,"value":%s,"value_format":%q,"headers":%s`,
		at, parts[0].json(), parts[0].format, parts[1].json(), parts[1].format, headers)
	if note != "" {
		fmt.Fprintf(&e.piece, `,"note":%q`, note)
	}
	e.piece.WriteString("}\n")
	return e.piece.Len() < exportPieceBytes, nil
}

// importFields returns the further fields with which "troupe produce --json" restores a record.
func (e *exporter) importFields(r *read.Record, decoded [2]decode.Decoded, shown [2]exported) (out []byte, err error) {
	if r.IsMasked {
		return []byte(`,"masked":true`), nil
	}
	plain := &kgo.Record{Key: r.Key, Value: r.Value}
	for h := range r.EachHeader {
		plain.Headers = append(plain.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	for _, part := range []decode.Part{decode.Key, decode.Value} {
		switch d, name := decoded[part], part.String(); {
		case d.Format == decode.JSON:
			out = recordfile.AppendSpacing(out, name, d.Data, shown[part].json())
		case d.Format == decode.Schema:
			stored := rest.Part{IsKey: part == decode.Key, Data: part.Of(r), Headers: plain.Headers}
			id, _ := stored.SchemaID() // it was decoded
			payload := rest.Payload{ID: id, Schema: d.Schema.Parsed}
			out = recordfile.AppendSchema(out, name, recordfile.Decoded{ID: id, SchemaHash: e.hashes.Of(payload.Schema),
				Remainder: recordfile.RemainderOf(payload, stored, shown[part].json(), false)})
		case d.IsJSON():
			out = recordfile.AppendStored(out, name, part.Of(r), shown[part].json())
		}
	}
	if !recordfile.NeedsCluster(plain, decoded[0].Format == decode.Schema, decoded[1].Format == decode.Schema) {
		return out, nil
	}
	if e.cluster == "" {
		cluster, err := e.r.Kadm().BrokerMetadata(e.r.Context())
		if err != nil {
			return nil, err
		}
		e.cluster = cluster.Cluster
	}
	return fmt.Appendf(out, `,"cluster":%q`, e.cluster), nil
}

func (e *exporter) writeRow(cells ...string) {
	for i, cell := range cells {
		cells[i] = web.CSVText(cell)
	}
	_ = e.table.Write(cells) // memory does not fail
	e.table.Flush()
}

func (e *exporter) writeIncomplete(reasons string) {
	if e.table != nil {
		cells := []string{"", "", "", "", "", "", "", "", "incomplete: " + reasons}
		e.writeRow(append(cells, make([]string, len(e.columns))...)...)
		return
	}
	fmt.Fprintf(&e.piece, "{\"incomplete\":%s}\n", decode.AppendString(nil, []byte(reasons)))
}

// exported is a key or a value in an export. No byte of it is lost: other than text, it is base64.
type exported struct {
	format string
	data   []byte
	isJSON bool
}

func newExported(d decode.Decoded) exported {
	if d.Format == decode.Hex || d.Format == decode.Text && !utf8.Valid(d.Data) {
		return exported{format: "base64", data: base64.StdEncoding.AppendEncode([]byte{}, d.Data)}
	}
	return exported{strings.ToLower(d.Label()), d.Data, d.IsJSON()}
}

// json returns one line.
func (x exported) json() []byte {
	var compact bytes.Buffer
	switch {
	case x.data == nil:
		return []byte("null")
	case x.isJSON && json.Compact(&compact, x.data) == nil:
		return compact.Bytes()
	}
	return decode.AppendString(nil, x.data)
}

func headersJSON(r *read.Record) []byte {
	out := []byte("[")
	for h := range r.EachHeader {
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = decode.AppendString(append(out, `{"name":`...), h.Key)
		if !utf8.Valid(h.Key) {
			out = append(base64.StdEncoding.AppendEncode(append(out, `,"name_base64":"`...), h.Key), '"')
		}
		switch {
		case h.Value == nil:
			out = append(out, `,"value":null`...)
		case decode.IsText(h.Value):
			out = decode.AppendString(append(out, `,"value":`...), h.Value)
		default:
			out = append(base64.StdEncoding.AppendEncode(append(out, `,"base64":"`...), h.Value), '"')
		}
		out = append(out, '}')
	}
	return append(out, ']')
}
