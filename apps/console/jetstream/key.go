package jetstream

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// revisionsMax is the longest history that clients give a bucket.
const revisionsMax = 64

func keyURL(path, bucket, key string, pairs ...string) string {
	return web.URL(path, append([]string{"bucket", bucket, "key", key}, pairs...)...)
}

// isLiteral reports whether a key has a subject without wildcards.
func isLiteral(key string) bool {
	return !slices.ContainsFunc(strings.Split(key, "."), func(token string) bool { return !isToken(token) })
}

// isPlainKey reports whether NATS clients can name a key. Kafka's clients can write others.
func isPlainKey(key string) bool {
	return isLiteral(key) && strings.Trim(key, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-/_=.") == ""
}

// revision returns a revision of a key, or for 0 the last.
func (c client) revision(s *stream, key string, number int64) (message, error) {
	if !isLiteral(key) {
		return message{}, errNotFound
	}
	subject := s.keyPrefix() + key
	if number == 0 {
		return c.get(s.Config.Name, fields{"last_by_subj": subject})
	}
	m, err := c.get(s.Config.Name, fields{"seq": number, "next_by_subj": subject})
	if err == nil && m.Sequence != number {
		return message{}, errNotFound
	}
	return m, err
}

// addressedRevision returns the bucket and the revision that the address names.
func (c client) addressedRevision() (*stream, message, error) {
	number, numberErr := c.Number("revision", 0, 0, math.MaxInt64)
	s, err := c.stream(keysPrefix + c.Value("bucket"))
	if err := cmp.Or(numberErr, err); err != nil {
		return nil, message{}, err
	}
	m, err := c.revision(s, c.Value("key"), number)
	return s, m, err
}

// valueBlock shows the beginning of a value, as text or in hexadecimal.
func valueBlock(title string, data []byte) web.Code {
	size := shownBytes
	if !isText(data) {
		size /= 16
	}
	shown := data[:min(len(data), size+1)]
	if len(data) > size {
		title += ": the first " + text.Bytes(size) + " of " + text.Bytes(len(data))
	}
	if isText(data) {
		return web.Code{Title: title, Text: text.Clip(string(shown), size)}
	}
	return web.Code{Title: title, Text: hex.Dump(shown[:min(len(shown), size)])}
}

func keyPage(c client) (*web.Page, error) {
	bucket, key := c.Value("bucket"), c.Value("key")
	s, m, err := c.addressedRevision()
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: key, Parents: []web.Link{streamsLink(), bucketsLink(), {Text: bucket, URL: web.URL("bucket", "name", bucket)}},
		Badges: []web.Cell{web.Badge("revision "+text.Count(m.Sequence), web.Neutral)}}
	if m.removal() != "" {
		page.Badges = append(page.Badges, web.Badge(m.removal(), web.Warning))
	} else {
		page.Actions = []web.Link{{Text: "Download", URL: keyURL("bucket-value", bucket, key, "revision", text.Count(m.Sequence))}}
		page.Add(valueBlock("Value", m.Data))
	}
	if isPlainKey(key) && s.isWritable(c.topicOf(s.Config.Name)) {
		page.Actions = append(page.Actions, web.Link{Text: "Put value", URL: keyURL("put-key", bucket, key), Tone: web.Info})
		if m.removal() == "" {
			page.Actions = append(page.Actions, web.Link{Text: "Delete key", URL: keyURL("delete-key", bucket, key), Tone: web.Bad})
		}
	}
	page.Add(c.history(s, bucket, key))
	return page, nil
}

// history returns the revisions of a key, the newest first. Only the oldest can be found without a
// consumer, so a long history is read in parts from there.
func (c client) history(s *stream, bucket, key string) web.Block {
	next, err := c.Number("from", 1, 1, math.MaxInt64)
	var entries []*entry
	for loaded := 0; err == nil && len(entries) <= revisionsMax && loaded <= loadedBytesMax; {
		var m message
		m, err = c.get(s.Config.Name, fields{"seq": next, "next_by_subj": s.keyPrefix() + key})
		if err == nil {
			e := newEntry(key, m.Subject)
			e.fill(m)
			entries = append(entries, e)
			next = m.Sequence + 1
			loaded += len(m.Data)
		}
	}
	if err != nil && !errors.Is(err, errNotFound) {
		return web.Problem("The history cannot be read", err)
	}
	slices.Reverse(entries)
	table := web.NewTable(c.Request, "revisions", entries,
		entryColumn{Name: "Revision", Cell: func(e *entry) web.Cell {
			return e.rev.To(c.Here("revision", e.rev.Text))
		}},
		entryColumn{Name: "Value", Searched: true, Cell: func(e *entry) web.Cell { return e.value }},
		entryColumn{Name: "Size", Numeric: true, Minor: true, Cell: func(e *entry) web.Cell { return e.size }},
		entryColumn{Name: "Written", Minor: true, Cell: func(e *entry) web.Cell { return e.time }}).Titled("History")
	if err == nil {
		table.Actions = []web.Link{{Text: "Later revisions", URL: c.Here("from", text.Count(next))}}
	}
	return table
}

func valueFile(c client) (web.File, error) {
	_, m, err := c.addressedRevision()
	return web.File{Name: "value", ContentType: "application/octet-stream", Content: m.Data}, err
}

func putForm(c client) (*web.Page, error) {
	const editedMax = 512 << 10
	bucket, key := c.Value("bucket"), c.Value("key")
	s, err := c.streamFor(keysPrefix+bucket, kmsg.ACLOperationWrite)
	if err != nil {
		return nil, err
	}
	value := web.Field{Name: "value", Label: "Value", Kind: web.Area}
	if m, err := c.revision(s, key, 0); m.isMasked {
		value.Hint = "The current value is masked. What you enter replaces all of it."
	} else if err == nil && isText(m.Data) && len(m.Data) <= editedMax && !slices.Contains(m.Data, '\r') {
		value.Value = string(m.Data)
	} else if err == nil {
		value.Hint = "The current value cannot be edited here: it is large or binary, or has line ends that a browser would change."
	}
	return &web.Page{Title: "Put a key into " + bucket, Parents: []web.Link{streamsLink(), bucketsLink()}, Blocks: []web.Block{
		&web.Form{Cancel: web.URL("bucket", "name", bucket),
			Fields: []web.Field{{Name: "key", Label: "Key", Value: key, Required: true}, value}}}}, nil
}

// keyChange returns a change that publishes a message for a key. It shows the present value.
func (c client) keyChange(key string, m *nats.Msg, done string) (*web.Change, error) {
	bucket := c.Value("bucket")
	s, err := c.streamFor(keysPrefix+bucket, kmsg.ACLOperationWrite)
	switch {
	case err != nil:
		return nil, err
	case !isPlainKey(key):
		return nil, web.Invalid("%.100q is not a valid key. A key has letters, digits and - / _ =, and single dots between them.", key)
	case !s.isWritable(topic{}):
		return nil, web.Invalid("The bucket is a mirror, or sealed.")
	}
	m.Subject = s.keyPrefix() + key
	change := &web.Change{Back: web.URL("bucket", "name", bucket), Do: connected(func(c client) (web.Done, error) {
		return web.Done{Message: done, URL: keyURL("bucket-key", bucket, key)}, c.exchange(m, &struct{}{})
	})}
	// A user who may only write sees no value.
	old, err := c.revision(s, key, 0)
	change.Basis = fmt.Sprint(s.Created.UnixNano(), s.Config.MaxPerSubject, old.Sequence)
	if err == nil || errors.Is(err, errNotFound) {
		m.Header.Set(nats.ExpectedLastSubjSeqHdr, strconv.FormatInt(old.Sequence, 10))
	}
	if err == nil && old.removal() == "" {
		change.Preview = []web.Block{valueBlock("Current value", old.Data)}
		change.Destroys = s.Config.MaxPerSubject == 1
		change.Lead = "The current value stays in the key's history for a while."
		if change.Destroys {
			change.Lead = "The bucket keeps no history, so the current value is lost."
		}
	}
	return change, nil
}

func planPut(c client) (*web.Change, error) {
	bucket, key, value := c.Value("bucket"), c.Typed("key"), c.Lines("value")
	change, err := c.keyChange(key, &nats.Msg{Header: nats.Header{}, Data: []byte(value)}, "The value is stored.")
	if err != nil {
		return nil, err
	}
	change.Question = "Put " + key + " into " + bucket + "?"
	change.Button = "Put value"
	change.Preview = []web.Block{web.Row(append(change.Preview, valueBlock("New value", []byte(value))))}
	change.Commands = []text.Command{c.command("kv put", []string{bucket, key})}
	change.Commands[0].Input = value
	return change, nil
}

func planDeleteKey(c client) (*web.Change, error) {
	bucket, key := c.Value("bucket"), c.Value("key")
	change, err := c.keyChange(key, &nats.Msg{Header: nats.Header{"KV-Operation": {"DEL"}}}, "The key is deleted.")
	if err != nil {
		return nil, err
	}
	change.Question = "Delete " + key + " from " + bucket + "?"
	change.Button = "Delete key"
	change.Destroys = true
	change.Commands = []text.Command{c.command("kv del", []string{bucket, key}, "--force")}
	return change, nil
}
