package jetstream

import (
	"bytes"
	"encoding/hex"
	"math"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Limits of the values in a page.
const (
	// loadedBytesMax and loadedMax bound the values that a table or its export loads.
	loadedBytesMax = 32 << 20
	loadedMax      = 5000
	// excerptBytes is how much of a value a table shows, and shownBytes how much its own page does.
	excerptBytes = 120
	shownBytes   = 64 << 10
)

// message is a stored message.
type message struct {
	Subject  string
	Sequence int64  `json:"seq"`
	Header   []byte `json:"hdrs"`
	Data     []byte
	Time     time.Time

	isMasked bool
}

// get returns a message as the user may see it. All values on these pages come from here.
func (c client) get(stream string, which fields) (message, error) {
	var response struct{ Message message }
	err := c.call("STREAM.MSG.GET", which, &response, stream)
	m, masker := response.Message, decode.NewMasker(c.Context(), c.User, topicName(stream))
	stored := &kgo.Record{Value: m.Data}
	for line := range bytes.Lines(m.Header) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		stored.Headers = append(stored.Headers, kgo.RecordHeader{Key: string(name), Value: bytes.TrimSpace(value)})
	}
	_, m.Data = masker.Content(stored)
	m.isMasked = masker.CoversTopic() || !bytes.Equal(m.Data, stored.Value)
	return m, err
}

// header returns the first value of a header; empty if there is none.
func (m message) header(name string) string {
	_, rest, _ := bytes.Cut(m.Header, []byte("\r\n"+name+":"))
	value, _, _ := bytes.Cut(rest, []byte("\r\n"))
	return string(bytes.TrimSpace(value))
}

// removal returns how a message ends its key; empty if it has a value.
func (m message) removal() string {
	switch operation, reason := m.header("KV-Operation"), m.header("Nats-Marker-Reason"); {
	case reason == "MaxAge":
		return "expired"
	case operation == "PURGE", reason == "Purge":
		return "purged"
	case operation == "DEL", reason != "":
		return "deleted"
	}
	return ""
}

func isText(data []byte) bool { return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 }

// entry is a row for a key or an object. It keeps no whole value.
type entry struct {
	name, subject          string
	value, size, rev, time web.Cell
}

func newEntry(name, subject string) *entry {
	return &entry{name, subject, web.Muted("not loaded"), web.None(), web.None(), web.None()}
}

// fill takes a revision of a key.
func (e *entry) fill(m message) {
	e.size = web.Bytes(len(m.Data))
	e.rev = web.Count(m.Sequence)
	e.time = web.Time(m.Time)
	switch {
	case m.removal() != "":
		e.value = web.Badge(m.removal(), web.Neutral)
		e.size = web.None()
	case len(m.Data) == 0:
		e.value = web.Muted("empty")
	case isText(m.Data):
		e.value = web.Text(text.Clip(string(m.Data[:min(len(m.Data), excerptBytes+1)]), excerptBytes))
	default:
		e.value = web.Muted("binary: " + text.Clip(hex.EncodeToString(m.Data[:min(len(m.Data), 17)]), 32))
	}
}

// loadShown gives fill the last message of each entry that a table shows, within the limits.
func (c client) loadShown(stream string, table *web.Table, entries []*entry, fill func(*entry, message)) {
	var loaded atomic.Int64
	group := panics.Group{Limit: parallelRequests}
	shown := table.Shown()
	for _, row := range shown[:min(len(shown), loadedMax)] {
		group.Go(func() {
			if loaded.Load() > loadedBytesMax || c.Context().Err() != nil {
				return
			}
			m, err := c.get(stream, fields{"last_by_subj": entries[row].subject})
			if err != nil {
				entries[row].value = web.Muted("not loaded").WithNote(err.Error())
				return
			}
			loaded.Add(int64(len(m.Data) + len(m.Header)))
			fill(entries[row], m)
		})
	}
	group.Wait()
}

// isFilter reports whether a text is a subject, with or without wildcards.
func isFilter(subject string) bool {
	tokens := strings.Split(subject, ".")
	for i, token := range tokens {
		if !isToken(token) && token != "*" && (token != ">" || i < len(tokens)-1) {
			return false
		}
	}
	return true
}

// subjects returns a stream with the part of its subjects that the address chooses, and the notice
// that leads to the other parts if there are any.
func (c client) subjects(name, filter string) (*stream, []web.Block, error) {
	from, err := c.Number("from", 0, 0, math.MaxInt32)
	if err != nil {
		return nil, nil, err
	}
	s := &stream{}
	if err := c.call("STREAM.INFO", fields{"subjects_filter": filter, "offset": from}, s, name); err != nil {
		return nil, nil, err
	}
	end := from + int64(len(s.State.Subjects))
	if from == 0 && end >= s.Total {
		return s, nil, nil
	}
	notice := web.Notice{Text: "The table and its filter cover " + text.Count(from+1) + " to " + text.Count(end) +
		" of " + text.Count(s.Total) + "."}
	part := func(label string, from int64) {
		notice.Links = append(notice.Links, web.Link{Text: label, URL: c.Here("from", text.Count(from))})
	}
	if from > 0 {
		part("Earlier ones", max(0, from-max(s.Limit, 1)))
	}
	if end < s.Total {
		part("Later ones", end)
	}
	return s, []web.Block{notice}, nil
}
