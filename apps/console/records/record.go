package records

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"html"
	"html/template"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Limits of what the page of a record shows.
const (
	// shownBytes is how much of a key or a value it shows at first, and shownBytesMax on demand.
	shownBytes    = 32 << 10
	shownBytesMax = 1 << 20
	headersMax    = 200
	headerBytes   = 2048
)

// recordView is what the template of a record gets.
type recordView struct {
	Parts   []partView
	Headers []headerView
	// HeadersLeft counts those that are not shown.
	HeadersLeft int
	Links       []web.Link
}

type partView struct {
	Title  string
	Facts  []web.Cell
	Markup template.HTML
	// Remark explains a cut, or why a decoder does not apply.
	Remark string
	Links  []web.Link
}

type headerView struct {
	Name  string
	Value preview
}

// openRecord returns the record that an address names. It is valid until the selection is closed.
func (s *section) openRecord(r *web.Request) (*selection, *read.Record, error) {
	partition, partitionErr := r.Number("partition", -1, 0, math.MaxInt32)
	offset, offsetErr := r.Number("offset", -1, 0, math.MaxInt64-1)
	if err := errors.Join(partitionErr, offsetErr); err != nil {
		return nil, nil, err
	}
	if partition < 0 || offset < 0 {
		return nil, nil, web.Invalid("The URL must specify a partition and an offset.")
	}
	v, err := s.open(r, true)
	if err != nil {
		return nil, nil, err
	}
	p := v.Partitions[0]
	found, err := v.Get(r.Context(), p, offset)
	if err == nil {
		return v, found, nil
	}
	v.Close()
	switch {
	case p.Err != nil:
		err = web.Errorf(http.StatusServiceUnavailable, "Partition %d cannot be read: %v.", p.ID, p.Err)
	case !errors.Is(err, read.ErrNoRecord):
	case offset < p.Start:
		err = web.Errorf(http.StatusNotFound, "The record has been deleted: the partition now begins at offset %s.", text.Count(p.Start))
	case offset >= p.End:
		err = web.Errorf(http.StatusNotFound, "There is no such record yet: the next one gets offset %s.", text.Count(p.End))
	default:
		err = web.Errorf(http.StatusNotFound, "There is no record at this offset: compaction has removed it, or it marks a transaction's end.")
	}
	return nil, nil, explain(err)
}

func (s *section) record(r *web.Request) (*web.Page, error) {
	v, found, err := s.openRecord(r)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	topic, offset := v.Topic.Topic, strconv.FormatInt(found.Offset, 10)
	page := &web.Page{Title: fmt.Sprintf("Partition %d, offset %s", found.Partition, text.Count(found.Offset)),
		Parents: []web.Link{{Text: "Topics", URL: web.URL("topics")}, {Text: topic, URL: web.RecordsURL(topic)}},
		Actions: []web.Link{{Text: "Records from here", URL: address(r, "records", "order", "oldest", "from", offset)}}}
	if found.State != "" {
		page.Badges = []web.Cell{web.Badge(string(found.State), web.Warning)}
	}
	var view recordView
	if found.IsMasked {
		page.Lead = maskedLead
	} else if v.MayWrite && found.Size() <= againBytesMax {
		view.Links = []web.Link{{Text: "Produce again", URL: v.recordAddress("produce", found)}}
	}
	err = v.Work(r.Context(), func() error {
		view.Parts = []partView{v.newPartView(found, decode.Key), v.newPartView(found, decode.Value)}
		view.Headers = newHeaderViews(found)
		view.HeadersLeft = found.HeaderCount() - len(view.Headers)
		return nil
	})
	page.Add(web.Facts{Items: []web.Fact{{Label: "Topic", Value: web.Name(topic, web.TopicURL(topic))},
		{Label: "Time", Value: web.Time(found.Time()).WithNote(strconv.FormatInt(found.Timestamp, 10) + " ms")},
		{Label: "Size", Value: web.Bytes(found.Size())}}},
		web.Custom{Template: "records-record", Data: view}, decoderForm(r))
	return page, explain(err)
}

func decoderForm(r *web.Request) web.Block {
	form := &web.Form{IsQuery: true, Submit: "Decode", Fields: []web.Field{
		{Name: "keys", Label: "Decode the key as", Kind: web.Choice, Options: formatOptions(), Short: true, Value: r.Value("keys")},
		{Name: "values", Label: "Decode the value as", Kind: web.Choice, Options: formatOptions(), Short: true, Value: r.Value("values")}}}
	for _, name := range []string{"topic", "partition", "offset"} {
		form.Fields = append(form.Fields, web.Hidden(name, r.Value(name)))
	}
	return form
}

func (v *selection) newPartView(r *read.Record, part decode.Part) partView {
	d, stored := v.decoder.Decode(r, part), part.Of(r)
	view := partView{Title: [...]string{"Key", "Value"}[part], Facts: []web.Cell{web.Badge(d.Label(), web.Neutral)}}
	switch {
	case stored == nil:
		return view
	case len(stored) == 0:
		view.Facts = []web.Cell{web.Badge("empty", web.Neutral)}
		return view
	case d.Schema != nil && d.Schema.Subject != "":
		view.Facts = append(view.Facts, web.Name(d.Schema.Subject, web.SubjectURL(d.Schema.Subject)), web.Muted("schema "+d.Schema.ID))
	case d.Schema != nil:
		view.Facts = append(view.Facts, web.Muted("schema "+d.Schema.ID))
	case d.Err != nil:
		view.Remark = "Not decoded: " + strings.TrimSuffix(d.Err.Error(), ".") + ". "
	case d.Format == decode.Hex && len(stored) == 8:
		view.Remark = fmt.Sprintf("As a 64-bit integer: %d", int64(binary.BigEndian.Uint64(stored)))
	case d.Format == decode.Hex && len(stored) == 4:
		view.Remark = fmt.Sprintf("As a 32-bit integer: %d", int32(binary.BigEndian.Uint32(stored)))
	}
	view.Facts = append(view.Facts, web.Muted(text.Bytes(len(stored))))
	size, isCut := shownBytes, false
	if v.r.Value("more") != "" {
		size = shownBytesMax
	}
	view.Markup, isCut = markupOf(d, size)
	if isCut {
		view.Remark += "Only the start is shown. Download it to see everything."
	}
	if isCut && size < shownBytesMax {
		view.Links = []web.Link{{Text: "Show more", URL: v.recordAddress("record", r, "more", "on")}}
	}
	view.Links = append(view.Links, web.Link{Text: "Download " + part.String(),
		URL: v.recordAddress("record-download", r, "part", part.String())})
	return view
}

func markupOf(d decode.Decoded, size int) (markup template.HTML, isCut bool) {
	if d.IsJSON() {
		return highlight(d.Data, size)
	}
	var shown string
	if d.Format == decode.Hex {
		size /= 8
		shown = hex.Dump(d.Data[:min(len(d.Data), size)])
	} else {
		shown = text.EscapeExcept(string(decode.Cut(d.Data, size)), "\n\t")
	}
	return template.HTML(html.EscapeString(shown)), len(d.Data) > size
}

func newHeaderViews(r *read.Record) (views []headerView) {
	for h := range r.EachHeader {
		if len(views) == headersMax {
			break
		}
		view := headerView{Name: clip(h.Key, previewBytes), Value: preview{Text: clip(h.Value, headerBytes)}}
		switch {
		case h.Value == nil:
			view.Value = newPreview(decode.Decoded{Format: decode.Null})
		case len(h.Value) == 0 || !decode.IsText(h.Value):
			view.Value = newPreview(decode.Decoded{Format: decode.Hex, Data: h.Value})
		}
		views = append(views, view)
	}
	return views
}
