package admission

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

// TestPlays publishes messages to the stream S, line by line, and prints the decisions. The name of
// a file is its claim; go test -rewrite writes the answers again.
//
//	stream JSON                   an empty stream with this configuration
//	publish MESSAGE               MESSAGE is SUBJECT [data=TEXT] [HEADER=VALUE]..., without Nats-
//	atomic MESSAGE + MESSAGE...
//	append                        the admitted messages reach the log
//	size HEADER DATA | forget | load SUBJECT | loaded SUBJECT DATA       the last three: counters
func TestPlays(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var s scene
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var answers strings.Builder
			for _, line := range strings.Split(d.Input, "\n") {
				verb, rest, _ := strings.Cut(line, " ")
				fmt.Fprintf(&answers, "%-60s %s\n", line, s.play(t, verb, rest))
			}
			return answers.String()
		})
	})
}

var now = time.UnixMilli(1_700_000_000_000)

type scene struct {
	rules    Rules
	content  *content.Content
	counters Counters
	state    State
	admitted []Message
}

func (s *scene) play(t *testing.T, verb, rest string) string {
	switch name, data, _ := strings.Cut(rest, " "); verb {
	case "stream":
		c := server.StreamConfig{Subjects: []string{"*"}, MaxMsgSize: -1, Duplicates: time.Minute}
		if err := json.Unmarshal([]byte(rest), &c); err != nil {
			t.Fatal(err)
		}
		*s = scene{rules: Rules{"S", &c}, content: content.New(c, 1, index.Files{})}
		s.appendAdmitted()
	case "publish":
		return s.publish(parse(rest))
	case "atomic":
		return s.publishAtomic(strings.Split(rest, " + "))
	case "append":
		s.appendAdmitted()
	case "size":
		var header, data int
		if _, err := fmt.Sscan(rest, &header, &data); err != nil {
			t.Fatal(err)
		}
		return cmp.Or(s.rules.CheckSize(header, data), &server.ApiError{Description: "fits"}).Description
	case "forget":
		s.counters = Counters{}
	case "load":
		return fmt.Sprint(s.counters.Load(name, s.content.Last(name)))
	case "loaded":
		s.counters.Loaded(name, s.content.Last(name), nil, []byte(data))
	default:
		t.Fatalf("unknown event %q", verb)
	}
	return "-"
}

func parse(text string) Message {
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

func (s *scene) publishAtomic(texts []string) string {
	check := s.state.Atomic()
	var all []Message
	for i, text := range texts {
		m := parse(text)
		if err := check.Admit(&m, m.header(server.JSMsgId) == "under-way", now); err != nil {
			return fmt.Sprintf("message %d refused: %s", i+1, err.Description)
		}
		all = append(all, m)
	}
	var answers []string
	for _, m := range all {
		answers = append(answers, s.add(m))
	}
	return strings.Join(answers, ", ")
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
			Headers: m.Headers})
		if m.Counter != nil {
			s.counters.Stored(m.Subject, sequence, m.Counter)
		}
	}
	s.admitted = nil
	s.state = NewState(s.rules, s.content, &s.counters)
}
