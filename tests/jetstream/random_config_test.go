//go:build integration

package jetstream

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/tests/long"
)

var configsFlag = flag.Uint64("configs", 0, "how many random configurations of each kind are tried, and a tenth as many series of requests")

// configRounds returns the value of -configs, or its default.
func configRounds(t *testing.T) uint64 {
	if *configsFlag > 0 {
		return *configsFlag
	}
	return long.Rounds[uint64](t, 300, 40)
}

// fields are the values that the fields of a request can have, as JSON. A value may go on with
// more fields. Values are left out to which Troupe answers otherwise on purpose.
type fields map[string][]string

// draw returns some fields, each with a comma before it.
func (f fields) draw(r *rand.Rand, most int) (text string) {
	names := slices.Sorted(maps.Keys(f))
	for _, i := range r.Perm(len(names))[:r.IntN(min(most, len(names))+1)] {
		values := f[names[i]]
		text += fmt.Sprintf(`,%q:%s`, names[i], values[r.IntN(len(values))])
	}
	return text
}

var (
	counts    = []string{"-2", "-1", "1", "5"}
	durations = []string{"-1", "1000", "1000000000", "3600000000000"}
	yes       = []string{"true"}
)

var streamFields = fields{
	"subjects":                  {`["s.>"]`, `["s.a","t"]`, `["s.*","s.a"]`, `["s","s"]`, `["s..a"]`, `["s a"]`, `[""]`, `["s.>.a"]`, `["m"]`, `["*"]`, `[">"]`, `["*.>"]`, `["$SYS.ACCOUNT.a"]`},
	"retention":                 {`"interest"`, `"workqueue"`, `"other"`},
	"max_consumers":             counts,
	"max_msgs":                  counts,
	"max_bytes":                 {"-2", "1", "100000"},
	"max_age":                   durations,
	"max_msgs_per_subject":      counts,
	"max_msg_size":              counts,
	"discard":                   {`"new"`},
	"storage":                   {`"memory"`, `"other"`},
	"num_replicas":              {"-1", "1", "3", "6"},
	"no_ack":                    yes,
	"duplicate_window":          durations,
	"placement":                 {`{}`, `{"preferred":"a"}`},
	"compression":               {`"s2"`},
	"first_seq":                 {"1", "100"},
	"allow_direct":              yes,
	"mirror_direct":             yes,
	"sealed":                    yes,
	"deny_delete":               yes,
	"deny_purge":                yes,
	"allow_rollup_hdrs":         yes,
	"allow_msg_ttl":             yes,
	"allow_msg_counter":         yes,
	"allow_atomic":              yes,
	"allow_msg_schedules":       yes,
	"allow_batched":             yes,
	"persist_mode":              {`"async"`, `"default"`},
	"metadata":                  {`{"a":"b"}`, `{}`},
	"subject_delete_marker_ttl": durations,
	"discard_new_per_subject":   {`true`, `true,"discard":"new"`, `true,"discard":"new","max_msgs_per_subject":2`},
	"consumer_limits":           {`{"max_ack_pending":3}`, `{"inactive_threshold":60000000000}`, `{"max_ack_pending":-2}`},
	"subject_transform":         {`{"src":">","dest":"x.>"}`, `{"dest":"x.>"}`, `{"src":"S","dest":"x"}`, `{"src":"s.*","dest":"x.{{wildcard(2)}}"}`, `{"src":"a..b","dest":"x"}`, `{"src":"s.*","dest":""}`, `{}`},
	"republish":                 {`{"src":">","dest":"r.>"}`, `{"dest":"r.>"}`, `{"dest":">"}`, `{"src":"S","dest":"r"}`, `{"src":"other","dest":"r"}`, `{"src":"s.*","dest":"s.*"}`, `{"src":">","dest":"r"}`},
	"mirror":                    sources,
	"sources":                   append(lists(sources), `[{"name":"M"},{"name":"M"}]`, `[{"name":"M","filter_subject":"a"},{"name":"M","filter_subject":"b"}]`, `[null]`),
}

var sources = []string{`{"name":"M"}`, `{"name":"missing"}`, `{"name":"S"}`, `{"name":"a.b"}`, `{}`, `{"name":"M","filter_subject":"m"}`,
	`{"name":"M","opt_start_seq":3}`, `{"name":"M","subject_transforms":[{"src":"m","dest":"x"}]}`, `{"name":"M","subject_transforms":[{"src":"m"},{"src":"*"}]}`,
	`{"name":"M","filter_subject":"m","subject_transforms":[{"src":"m"}]}`, `{"name":"M","subject_transforms":[{"src":"m","dest":"x.*"}]}`}

func lists(values []string) (all []string) {
	for _, v := range values {
		all = append(all, "["+v+"]")
	}
	return all
}

var consumerFields = fields{
	"deliver_policy":     {`"last"`, `"new"`, `"last_per_subject"`, `"by_start_sequence"`, `"by_start_time"`, `"by_start_sequence","opt_start_seq":2`, `"by_start_time","opt_start_time":"2020-01-01T00:00:00Z"`, `"other"`},
	"opt_start_seq":      {"1"},
	"opt_start_time":     {`"2020-01-01T01:00:00+01:00"`},
	"ack_policy":         {`"none"`, `"all"`, `"flow_control"`, `"flow_control","deliver_subject":"to"`},
	"ack_wait":           durations,
	"max_deliver":        counts,
	"backoff":            {`[1000000000]`, `[1000000000,-1]`, `[1000,2000,3000]`},
	"filter_subject":     {`"s.a"`, `"other"`, `">"`, `"s..a"`},
	"filter_subjects":    {`["s.a"]`, `["s.a","s.b"]`, `["s.a","s.*"]`, `["s.*","*.a"]`, `["s.a",""]`, `["s a"]`},
	"replay_policy":      {`"original"`},
	"rate_limit_bps":     {"1000"},
	"sample_freq":        {`"50%"`, `"200"`, `"x"`},
	"max_waiting":        counts,
	"max_ack_pending":    counts,
	"flow_control":       yes,
	"headers_only":       yes,
	"max_batch":          counts,
	"max_expires":        durations,
	"max_bytes":          counts,
	"deliver_subject":    {`"to"`, `"to"`, `"other"`, `"to.*"`, `"to..a"`, `"s.a"`},
	"deliver_group":      {`"g"`, `"a b"`},
	"idle_heartbeat":     durations,
	"inactive_threshold": {"-1", "3600000000000"},
	"num_replicas":       {"-1", "1", "3"},
	"mem_storage":        yes,
	"direct":             yes,
	"metadata":           {`{"a":"b"}`, `{}`},
	"pause_until":        {`"2020-01-01T00:00:00Z"`, `"2200-01-01T00:00:00Z"`},
	"priority_groups":    {`["a"]`, `["a"],"priority_policy":"overflow"`, `["a","b"],"priority_policy":"pinned_client"`, `["a b"],"priority_policy":"prioritized"`, `[""],"priority_policy":"overflow"`},
	"priority_policy":    {`"overflow"`},
	"priority_timeout":   {"1000", "1000000000"},
}

// configure sends a request, and returns the error's code or the configuration of the response.
func (c *client) configure(t *testing.T, subject, request string) string {
	t.Helper()
	m, err := c.conn.Request("$JS.API."+subject, []byte(request), 10*time.Second)
	if err != nil {
		t.Fatalf("%s %s: %v", subject, request, err)
	}
	var response struct {
		Error  map[string]any
		Config map[string]any
	}
	if err := json.Unmarshal(m.Data, &response); err != nil {
		t.Fatal(err)
	}
	if response.Error != nil {
		return fmt.Sprint(response.Error["err_code"])
	}
	if metadata, ok := response.Config["metadata"].(map[string]any); ok {
		delete(metadata, server.JSServerLevelMetadataKey) // Troupe has an earlier one
	}
	return fmt.Sprint(response.Config)
}

// bothAccept reports whether both servers accept a request. They must answer alike, except that
// each may report another of several mistakes.
func bothAccept(t *testing.T, servers []*client, before, subject, request string) bool {
	t.Helper()
	want, got := strings.Fields(servers[0].configure(t, subject, request)), strings.Fields(servers[1].configure(t, subject, request))
	if slices.Equal(want, got) {
		return len(want) > 1
	}
	if len(want) == 1 && len(got) == 1 && (strings.Count(before+request, `,"`) > 1 || strings.Contains(request, "pedantic")) {
		return false
	}
	only := func(a, b []string) []string {
		if len(b) == 1 && len(a) > 1 {
			return []string{"fine"}
		}
		return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
	}
	t.Errorf("%s %s%s: %v, on Troupe %v", subject, request, before, only(want, got), only(got, want))
	return false
}

func TestRandomStreamConfigurations(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	bothAccept(t, servers, "", "STREAM.CREATE.M", `{"name":"M","subjects":["m"],"max_msg_size":3,"allow_direct":true}`)
	for seed := range configRounds(t) {
		r := rand.New(rand.NewPCG(seed, 1))
		first := streamFields.draw(r, 3)
		second := []string{"", first}[r.IntN(2)] + streamFields.draw(r, 2)
		if both := first + second; strings.Contains(both, "counter") && strings.Contains(both, "marker") {
			continue // a NATS server creates such a stream, and then refuses its configuration
		}
		if bothAccept(t, servers, "", "STREAM.CREATE.S", `{"name":"S"`+first+"}") {
			bothAccept(t, servers, " after "+first, []string{"STREAM.CREATE.S", "STREAM.UPDATE.S", "STREAM.UPDATE.S"}[r.IntN(3)], `{"name":"S"`+second+"}")
		}
		for _, c := range servers {
			c.configure(t, "STREAM.DELETE.S", "")
		}
	}
}

func TestRandomConsumerConfigurations(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for i, stream := range []string{"", `,"retention":"workqueue"`, `,"consumer_limits":{"max_ack_pending":3,"inactive_threshold":60000000000}`} {
		bothAccept(t, servers, "", "STREAM.CREATE.S", `{"name":"S","subjects":["s.>"]`+stream+"}")
		for seed := range configRounds(t) {
			r := rand.New(rand.NewPCG(seed, uint64(i)))
			durable := []string{"", `"durable_name":"k", `}[r.IntN(2)]
			request := func(config string) string {
				action := []string{"", "", `"action":"create",`, `"action":"update",`, `"pedantic":true,`}[r.IntN(5)]
				return `{"stream_name":"S", ` + action + ` "config":{` + durable + `"ack_policy":"explicit"` + config + "}}"
			}
			first := consumerFields.draw(r, 3)
			second := []string{"", first}[r.IntN(2)] + consumerFields.draw(r, 2)
			if created := request(first); bothAccept(t, servers, "", "CONSUMER.CREATE.S.k", created) {
				bothAccept(t, servers, " after "+created, "CONSUMER.CREATE.S.k", request(second))
			}
			for _, c := range servers {
				c.configure(t, "CONSUMER.DELETE.S.k", "")
			}
		}
		bothAccept(t, servers, "", "STREAM.DELETE.S", "")
	}
}

// Some configurations are wrong because of other streams or consumers.
func TestConfigurationsConflict(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	worker := `{"stream_name":"Q","config":{"durable_name":%q,"ack_policy":"explicit","filter_subject":%q}}`
	for _, step := range []struct {
		subject, request string
		accepted         bool
	}{
		{"STREAM.CREATE.A", `{"name":"A","subjects":["a.>"],"sources":[{"name":"B"}]}`, true},
		{"STREAM.CREATE.B", `{"name":"B","subjects":["b.>"],"sources":[{"name":"A"}]}`, false},
		{"STREAM.CREATE.B", `{"name":"B","mirror":{"name":"A"}}`, false},
		{"STREAM.UPDATE.A", `{"name":"A","subjects":["a.>"],"sources":[{"name":"B","filter_subject":"b.>"}]}`, true},
		{"STREAM.CREATE.B", `{"name":"B","subjects":["b.>"],"sources":[{"name":"A","filter_subject":"a.>"}]}`, true},
		{"STREAM.UPDATE.B", `{"name":"B","subjects":["a.b"]}`, false},
		{"STREAM.UPDATE.B", `{"name":"B","num_replicas":3}`, false},
		{"STREAM.CREATE.Q", `{"name":"Q","subjects":["q.>"],"retention":"workqueue"}`, true},
		{"CONSUMER.CREATE.Q.k", fmt.Sprintf(worker, "k", "q.k"), true},
		{"CONSUMER.CREATE.Q.l", fmt.Sprintf(worker, "l", "q.l"), true},
		{"CONSUMER.CREATE.Q.l", fmt.Sprintf(worker, "l", "q.*"), false},
		{"CONSUMER.CREATE.Q.l", fmt.Sprintf(worker, "l", "q.m"), true},
		{"CONSUMER.CREATE.A.k", `{"stream_name":"A","config":{"durable_name":"k"}}`, true},
		{"CONSUMER.CREATE.A.k", `{"stream_name":"A","config":{"name":"k","inactive_threshold":9000000000}}`, true},
	} {
		compare(t, step.request, servers, func(c *client) string {
			result := c.configure(t, step.subject, step.request)
			if strings.HasPrefix(result, "map") != step.accepted {
				t.Errorf("%s: %s", step.request, result)
			}
			return result
		})
	}
}
