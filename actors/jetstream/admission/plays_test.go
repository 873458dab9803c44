package admission

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/playtest"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

// TestPlays publishes messages to the stream S.
//
//	stream JSON                   an empty stream with this configuration
//	publish MESSAGE               MESSAGE is SUBJECT [data=TEXT] [HEADER=VALUE]..., without Nats-
//	atomic MESSAGE + MESSAGE...
//	append                        the admitted messages reach the log
//	size HEADER DATA | forget | load SUBJECT | loaded SUBJECT DATA       the last three: counters
func TestPlays(t *testing.T) {
	playtest.Run(t, "testdata", func() func(*testing.T, playtest.Line) []string { return new(scene).play })
}

type scene struct {
	rules    Rules
	content  *content.Content
	counters Counters
	state    State
	admitted []Message
}

func (s *scene) play(t *testing.T, l playtest.Line) []string {
	switch l.Verb {
	case "stream":
		c := server.StreamConfig{Subjects: []string{"*"}, MaxMsgSize: -1, Duplicates: time.Minute}
		if err := json.Unmarshal([]byte(l.Rest), &c); err != nil {
			t.Fatal(err)
		}
		*s = scene{rules: Rules{"S", &c}, content: content.New(c, 1, index.Files{})}
		s.appendAdmitted()
	case "publish":
		return []string{s.publish(parse(l.Rest, l.Now))}
	case "atomic":
		return s.publishAtomic(strings.Split(l.Rest, " + "), l.Now)
	case "append":
		s.appendAdmitted()
	case "size":
		err := s.rules.CheckSize(int(l.WordNumber(0)), int(l.WordNumber(1)))
		return []string{cmp.Or(err, &server.ApiError{Description: "fits"}).Description}
	case "forget":
		s.counters = Counters{}
	case "load":
		return []string{fmt.Sprint(s.counters.Load(l.Rest, s.content.Last(l.Rest)))}
	case "loaded":
		name, data, _ := strings.Cut(l.Rest, " ")
		s.counters.Loaded(name, s.content.Last(name), nil, []byte(data))
	default:
		t.Fatalf("no such line: %s", l.Verb)
	}
	return nil
}

func parse(text string, now time.Time) Message {
	words := strings.Fields(text)
	m := Message{Subject: words[0], Time: now.UnixMilli()}
	for _, w := range words[1:] {
		if name, value, _ := strings.Cut(w, "="); name == "data" {
			m.Data = []byte(value)
		} else {
			m.Headers = append(m.Headers, record.Header{Key: []byte("Nats-" + name), Value: []byte(value)})
		}
	}
	return m
}

func (s *scene) publish(m Message) string {
	err := s.rules.CheckHeaders(&m)
	if err == nil && m.Checked {
		err = s.state.Check(&m)
	}
	if err == nil && m.Counter != nil {
		err = s.state.Count(&m)
	}
	if err != nil {
		return "refused: " + err.Description
	}
	return s.add(m)
}

func (s *scene) publishAtomic(texts []string, now time.Time) []string {
	check := s.state.Atomic()
	var all []Message
	for i, text := range texts {
		m := parse(text, now)
		if err := check.Admit(&m, m.header(server.JSMsgId) == "under-way", now); err != nil {
			return []string{fmt.Sprintf("message %d refused: %s", i+1, err.Description)}
		}
		all = append(all, m)
	}
	var answers []string
	for _, m := range all {
		answers = append(answers, s.add(m))
	}
	return answers
}

func (s *scene) add(m Message) string {
	s.state.Add(&m)
	s.admitted = append(s.admitted, m)
	answer := fmt.Sprint("sequence ", s.state.Last)
	if m.Counter != nil {
		answer += " " + string(m.Data)
	}
	if rollup := content.Rollup(m.Headers); rollup != "" {
		answer += " rolls up " + rollup
	}
	return answer
}

func (s *scene) appendAdmitted() {
	for _, m := range s.admitted {
		sequence := s.content.NextSequence()
		s.content.Apply(&content.Record{Sequence: sequence, Subject: m.Subject, Size: m.counted(s.rules.Config), Time: m.Time,
			Headers: m.Headers}, content.Discard)
		if m.Counter != nil {
			s.counters.Stored(m.Subject, sequence, m.Counter)
		}
	}
	s.admitted = nil
	s.state = NewState(s.rules, s.content, &s.counters)
}
