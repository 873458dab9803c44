package publishing

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/jetstream/playtest"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

// TestPlays publishes to the stream S. Appends are numbered from 1, and a message's reply is its
// subject unless the line has one.
//
//	stream [JSON]           an empty stream with this configuration
//	view [batch=2500] [limit=9] [others=9] [deposed] [incomplete] [inactive] [schemas]
//	publish SUBJECT [reply=r] [bytes=9] [times=2] [HEADER=VALUE]...        without Nats-
//	request NAME | take | pending SUBJECT | markers SUBJECT... | copies at=3,4 | expire
//	cut [quiet] | skip offsets=9 | loaded SUBJECT sequence=1 data=TEXT
//	appended 1 base=0 | failed 1 [refused] [unwritten]
//	unvalidated | validated [invalid=0,2] [unavailable=3]        after view schemas
//	read SUBJECT...         the index gets records from the log
func TestPlays(t *testing.T) {
	playtest.Run(t, "testdata", func() func(*testing.T, playtest.Line) []string { return new(scene).play })
}

type scene struct {
	Publisher[string]
	view    View
	appends uint64
	// reported are the effects of the present line.
	reported []string
}

func (s *scene) report(format string, args ...any) {
	s.reported = append(s.reported, fmt.Sprintf(format, args...))
}

func (s *scene) play(t *testing.T, l playtest.Line) []string {
	s.reported = nil
	s.view.Now = l.Now
	switch v := &s.view; l.Verb {
	case "stream":
		s.create(t, cmp.Or(l.Rest, "{}"))
	case "view":
		s.setView(l)
	case "publish":
		s.publish(l)
	case "request":
		if !s.Hold(&l.Words[0]) {
			s.report("serve at once")
		}
	case "take":
		s.apply(&Effects[string]{Serve: s.TakeRequests()})
	case "pending":
		s.report("%t", s.IsPending(l.Words[0]))
	case "markers":
		s.PublishMarkers(v, l.Words)
	case "copies":
		s.readCopies(t, l.Numbers("at"))
	case "expire":
		s.apply(s.Expire(l.Now))
	case "cut":
		s.cut(l.Has("quiet"))
	case "skip":
		s.apply(s.Skip(int32(l.Number("offsets"))))
	case "loaded":
		s.report("%t", s.CounterLoaded(l.Words[0], l.Number("sequence"), nil, []byte(l.Text("data"))))
	case "appended":
		s.Appended(l.WordNumber(0), int64(l.Number("base")))
		s.indexReady()
	case "failed":
		m := &message.Appended{Code: message.RequestTimedOut, Message: "no", Unwritten: l.Has("unwritten")}
		if l.Has("refused") {
			m.Code = message.NotEnoughReplicas
		}
		s.apply(s.Failed(v, l.WordNumber(0), m))
	case "unvalidated":
		records, needed := s.Unvalidated(v)
		s.report("%d records, %t", len(records), needed)
	case "validated":
		s.validated(l)
	case "read":
		for _, name := range l.Words {
			v.Content.Apply(&content.Record{Sequence: v.Content.NextSequence(), Subject: name,
				Size: 1, Time: l.Now.UnixMilli()}, content.Discard)
		}
		s.indexReady()
	default:
		t.Fatalf("no such line: %s", l.Verb)
	}
	return s.reported
}

func (s *scene) create(t *testing.T, text string) {
	d := &config.Definition{Stream: server.StreamConfig{MaxMsgSize: -1, Duplicates: time.Minute}}
	if err := json.Unmarshal([]byte(text), &d.Stream); err != nil {
		t.Fatal(err)
	}
	*s = scene{view: View{Name: "S", Definition: d, Content: content.New(d.Stream, 1, index.Files{}), Upstreams: &copying.Upstreams{}}}
	s.view.Upstreams.Positions = copying.Positions{}
	s.view.Upstreams.Configure(&d.Stream, s.view.Content)
	s.setView(playtest.Line{})
}

func (s *scene) setView(l playtest.Line) {
	v := &s.view
	v.SegmentBytes = 1 << 30
	v.MaxMessageBytes = int(cmp.Or(l.Number("batch"), 1<<20))
	v.Queues = NodeQueues{Max: int(cmp.Or(l.Number("limit"), 1<<30)), Others: int(l.Number("others"))}
	v.Active = !l.Has("inactive")
	v.Deposed = l.Has("deposed")
	v.Incomplete = l.Has("incomplete")
	v.Schemas = setting.SchemaValidation{}
	if l.Has("schemas") {
		v.Schemas.Value.Depth = setting.ValidateID
	}
}

func (s *scene) validated(l playtest.Line) {
	var faults []validation.Fault
	add := func(name string, outcome validation.Outcome) {
		if l.Has(name) {
			for _, index := range l.Numbers(name) {
				faults = append(faults, validation.Fault{Index: int32(index), Outcome: outcome, Reason: name})
			}
		}
	}
	add("invalid", validation.Invalid)
	add("unavailable", validation.Unavailable)
	s.report("%+v", s.Validated(&s.view, faults))
}

func (s *scene) publish(l playtest.Line) {
	m := message.NATSMessage{Subject: l.Words[0], Reply: l.Words[0], Data: make([]byte, l.Number("bytes"))}
	if l.Has("reply") {
		m.Reply = l.Text("reply")
	}
	for word := range strings.FieldsSeq(l.Rest) {
		if name, value, ok := strings.Cut(word, "="); ok && name != strings.ToLower(name) {
			m.Header = content.AppendHeader(m.Header, []byte("Nats-"+name), []byte(value))
		}
	}
	m.Header = content.EndHeader(m.Header)
	for range max(l.Number("times"), 1) {
		s.apply(s.Publish(&s.view, m.Subject, &m))
	}
}

// readCopies queues messages of the stream's upstream that have these sequences there.
func (s *scene) readCopies(t *testing.T, sequences []uint64) {
	b := record.NewBuilder(0)
	for _, sequence := range sequences {
		one := copying.Copy{Sequence: sequence, Subject: fmt.Sprint("o", sequence), Time: s.view.Now.UnixMilli()}
		one.AddTo(b)
	}
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	s.view.Upstreams.All()[0].Requested(1)
	u, _ := s.view.Upstreams.ReadEnded(1, &message.StreamRead{Batch: batch}, copying.Target{Definition: s.view.Definition}, s.view.Now)
	s.PublishCopies(&s.view, u)
}

func (s *scene) cut(quiet bool) {
	before := s.appends
	for more := true; more; {
		s.apply(s.Refill(&s.view))
		out, taken := s.Cut(&s.view)
		s.apply(out)
		more = taken
	}
	if quiet {
		s.reported = []string{fmt.Sprint(s.appends-before, " appends")}
	}
	if s.HasQueued() {
		s.report("%d left", len(s.queue))
	}
}

func (s *scene) indexReady() {
	x := s.view.Content
	for b := s.Ready(x); b != nil; b = s.Ready(x) {
		for i := range b.Messages {
			m := &b.Messages[i]
			x.Apply(&content.Record{Sequence: uint64(m.Offset) + 1, Subject: m.Subject,
				Size: m.size(), Time: m.Time, Headers: m.Headers}, content.Discard)
			s.apply(s.Indexed("S", m))
		}
		x.Skip(uint64(b.End) + 1)
		s.apply(s.EndBatch())
	}
	s.apply(s.TakeAcks())
	if s.AwaitsLog(x) {
		s.report("read up to %d", s.NextBase())
	}
}

func (s *scene) apply(out *Effects[string]) {
	if out == nil {
		return
	}
	if out.Err != nil || out.Restart {
		s.report("restart")
	}
	if out.WarnFlood {
		s.report("warning")
	}
	for _, b := range out.Abandoned {
		s.report("abandoned %s (%s)", b.ID, b.Reason)
	}
	for _, m := range slices.Concat(out.Send, out.Conflicts) {
		s.report("%s: %s", m.Subject, describe(m.Data))
	}
	if out.Refused > 0 {
		s.report("%d refused", out.Refused)
	}
	for _, m := range out.Load {
		s.report("load %s at %d", m.Subject, m.Sequence)
	}
	if out.Append != nil {
		s.appends++
		s.Requested(s.appends)
		s.report("append %d %s", s.appends, describeBatch(out.Append))
	}
	if u := out.Copied; u != nil {
		s.view.Upstreams.BatchEnded(u, out.CopyRefusal)
		s.report("%d copies wait", len(u.Waiting()))
	}
	for _, name := range out.Serve {
		s.report("serve %s", *name)
	}
}

// describe returns the description of a refusal, and any other response as it is.
func describe(data []byte) string {
	var r server.JSPubAckResponse
	if json.Unmarshal(data, &r) == nil && r.Error != nil {
		return r.Error.Description
	}
	return cmp.Or(string(data), "empty")
}

func describeBatch(b record.Batch) string {
	var keys []string
	for r := range record.All(b, 1<<30) {
		keys = append(keys, string(r.Key))
	}
	text := fmt.Sprint(keys)
	if len(keys) > 3 {
		text = fmt.Sprintf("[%d messages]", len(keys))
	}
	if skipped := b.NextOffset() - int64(len(keys)); skipped > 0 {
		text += fmt.Sprint(" skips ", skipped)
	}
	return text
}
