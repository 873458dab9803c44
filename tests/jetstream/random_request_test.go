//go:build integration

package jetstream

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
)

var (
	filters   = []string{`"s.a"`, `"s.b"`, `"s.*"`, `"s.c.>"`, `">"`, `"s.none"`, `"other"`}
	sequences = []string{"1", "3", "7", "12", "100"}
	times     = []string{`"2020-01-01T00:00:00Z"`, `"2200-01-01T00:00:00Z"`}
)

// requests are the fields of requests about a stream's messages.
var requests = map[string]fields{
	"STREAM.MSG.GET.S":    {"seq": sequences, "last_by_subj": filters, "next_by_subj": filters, "start_time": times, "no_hdr": yes, "batch": {"2"}},
	"STREAM.MSG.DELETE.S": {"seq": sequences, "no_erase": yes},
	"STREAM.PURGE.S":      {"seq": sequences[:4], "filter": filters, "keep": {"1", "3", "100"}},
	"STREAM.INFO.S":       {"subjects_filter": filters, "offset": {"1", "100"}, "deleted_details": yes},
	"DIRECT.GET.S": {"seq": sequences, "last_by_subj": filters, "next_by_subj": filters, "start_time": times, "no_hdr": yes, "batch": {"1", "3", "100"},
		"max_bytes": {"1", "10", "1000000"}, "multi_last": {`["s.*"]`, `["s.a","s.c.>"]`, `["s.a","s.*"]`, `["none"]`}, "up_to_seq": sequences[:4], "up_to_time": times},
	"CONSUMER.MSG.NEXT.S.k": {"batch": {"1", "3", "100"}, "max_bytes": {"1000000"}, "idle_heartbeat": {"3600000000000"}, "group": {`"g"`}, "min_pending": {"1"}, "id": {`"x"`}, "priority": {"1"}},
}

// starts are the fields that decide which messages a consumer delivers.
var starts = fields{
	"deliver_policy":  {`"last"`, `"new"`, `"by_start_sequence","opt_start_seq":5`, `"by_start_sequence","opt_start_seq":100`},
	"filter_subject":  filters,
	"filter_subjects": {`["s.a","s.c.>"]`},
	"max_batch":       {"2"},
	"ack_policy":      {`"all"`, `"none"`},
}

// publishHeaders are the headers that have a meaning for a stream.
var publishHeaders = fields{
	"Nats-Msg-Id":                                 {`"a"`, `"b"`},
	"Nats-Expected-Stream":                        {`"S"`, `"T"`},
	"Nats-Expected-Last-Sequence":                 {`"0"`, `"12"`, `"13"`},
	"Nats-Expected-Last-Subject-Sequence":         {`"0"`, `"10"`, `"12"`, `"13"`},
	"Nats-Expected-Last-Subject-Sequence-Subject": filters,
	"Nats-Expected-Last-Msg-Id":                   {`"a"`},
	"Nats-Rollup":                                 {`"sub"`, `"all"`, `"x"`},
	"Nats-TTL":                                    {`"1h"`, `"3600"`, `"never"`, `"0"`, `"1ms"`, `"-1s"`, `"x"`},
	"Nats-Incr":                                   {`"+1"`},
	"Nats-Schedule":                               {`"@every 1h"`},
	"Nats-Batch-Id":                               {`"b"`},
	"Other":                                       {`"x"`, `""`},
}

var streamKinds = fields{"allow_msg_ttl": yes, "max_msgs_per_subject": {"1", "2"}, "max_msgs": {`9,"allow_rollup_hdrs":false`}}

// incidental matches what differs between two servers: times, their API's level, their names, and
// blanks in JSON.
var incidental = regexp.MustCompile(`20\d\d-\d\d-\d\dT[\d:.]+Z|1\d{18}|"_nats.level":"\d"|"cluster":{"leader":"\w+"},| `)

// exchange sends a request and returns all responses that arrive until one looks like the last.
func (c *client) exchange(t *testing.T, m *nats.Msg, isLast func(*nats.Msg) bool) (all []string) {
	t.Helper()
	m.Reply = nats.NewInbox()
	responses, err := c.conn.SubscribeSync(m.Reply)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = responses.Unsubscribe() }()
	if err := c.conn.PublishMsg(m); err != nil {
		t.Fatal(err)
	}
	for wait := 5 * time.Second; ; wait = time.Second {
		r, err := responses.NextMsg(wait)
		if err != nil {
			return append(all, err.Error())
		}
		all = append(all, describeResponse(r, m.Reply)...)
		if isLast(r) {
			return all
		}
	}
}

// describeResponse returns the parts of a response. Of an error it has only the code.
func describeResponse(r *nats.Msg, inbox string) (parts []string) {
	var failed struct{ Error map[string]any }
	if json.Unmarshal(r.Data, &failed) == nil && failed.Error != nil {
		return []string{fmt.Sprint("error ", failed.Error["err_code"])}
	}
	parts = []string{strings.TrimPrefix(r.Subject, inbox), r.Reply}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		parts = append(parts, fmt.Sprint(name, r.Header[name]))
	}
	return strings.Split(incidental.ReplaceAllString(strings.Join(append(parts, string(r.Data)), ","), ""), ",")
}

// drawRequest returns a random request, and how to know its last response.
func drawRequest(t *testing.T, r *rand.Rand) (m *nats.Msg, isLast func(*nats.Msg) bool) {
	subjects := slices.Sorted(maps.Keys(requests))
	if r.IntN(3) == 0 {
		var headers map[string]string
		if err := json.Unmarshal([]byte(object(publishHeaders.draw(r, 2))), &headers); err != nil {
			t.Fatal(err)
		}
		m = nats.NewMsg([]string{"s.a", "s.b", "s.new"}[r.IntN(3)])
		for name, value := range headers {
			m.Header.Set(name, value)
		}
		return m, func(*nats.Msg) bool { return true }
	}
	subject := subjects[r.IntN(len(subjects))]
	body := requests[subject].draw(r, 3)
	if strings.Contains(subject, "DIRECT") && strings.Contains(body, "no_hdr") {
		body += `,"batch":0` // a NATS server miscounts the rest of a batch without headers
	}
	if strings.Contains(subject, "NEXT") {
		body += `,"no_wait":true`
	}
	m = &nats.Msg{Subject: "$JS.API." + subject}
	if body != "" {
		m.Data = []byte(object(body))
	}
	several := (strings.Contains(subject, "NEXT") || strings.Contains(subject, "DIRECT")) && (strings.Contains(body, "batch") || strings.Contains(body, "multi"))
	return m, func(r *nats.Msg) bool { return !several || r.Header.Get("Status") != "" }
}

// object returns the JSON object of drawn fields.
func object(drawn string) string { return "{" + strings.TrimPrefix(drawn, ",") + "}" }

// TestRandomRequests sends requests with combinations of fields that no client's API offers.
func TestRandomRequests(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for seed := range configRounds(t) / 10 {
		r := rand.New(rand.NewPCG(seed, 2))
		stream, consumer := streamKinds.draw(r, 3), starts.draw(r, 2)
		for _, c := range servers {
			c.configure(t, "STREAM.DELETE.S", "")
			c.configure(t, "STREAM.CREATE.S", `{"name":"S","subjects":["s.>"],"allow_direct":true,"allow_rollup_hdrs":true`+stream+"}")
			for i := range 12 {
				c.exchange(t, &nats.Msg{Subject: []string{"s.a", "s.b", "s.c.d"}[i%3], Data: fmt.Append(nil, i)}, func(*nats.Msg) bool { return true })
			}
			c.configure(t, "CONSUMER.CREATE.S.k", `{"stream_name":"S","config":{"durable_name":"k","ack_policy":"explicit"`+consumer+"}}")
		}
		history := stream + " " + consumer
		for range 12 {
			m, isLast := drawRequest(t, r)
			history += fmt.Sprintf(" > %s %v %s", strings.TrimPrefix(m.Subject, "$JS.API."), m.Header, m.Data)
			want, got := servers[0].exchange(t, m, isLast), servers[1].exchange(t, m, isLast)
			twoMistakes := len(m.Header) > 1 && len(want) == 1 && len(got) == 1
			if !slices.Equal(want, got) && !twoMistakes {
				t.Errorf("%s: %v, on Troupe %v", history, without(want, got), without(got, want))
				break
			}
		}
	}
}

// without returns the first few parts of a from where it differs from b.
func without(a, b []string) []string {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a = a[1:]
		b = b[1:]
	}
	return a[:min(len(a), 4)]
}
