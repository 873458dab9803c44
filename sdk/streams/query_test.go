//go:build integration

package streams_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// listed returns the rows of a query as text, or its error.
func listed[K, V any](rows iter.Seq2[streams.Row[K, V], error]) string {
	var all []string
	for row, err := range rows {
		if err != nil {
			return "error: " + err.Error()
		}
		all = append(all, fmt.Sprintf("%v=%v", row.Key, row.Value))
	}
	return strings.Join(all, " ")
}

// served returns the status and body of a handler's response.
func served(handler http.Handler, target string) string {
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
	return fmt.Sprint(w.Code, " ", strings.TrimSpace(w.Body.String()))
}

func TestQueriesOfTables(t *testing.T) {
	topology := streams.NewTopology()
	stock := streams.FromTable(topology, "stock", "stock", sdk.String(), sdk.JSON[int]())
	kept := stock.Filter(func(_ string, n int) bool { return n != 2 })
	shares := streams.MapRows(kept, func(_ string, n int) int { return 12 / n }, sdk.JSON[int]())
	d := streams.NewDriver(t, topology, streams.Config{})
	in := streams.TopicOf(d, "stock", sdk.String(), sdk.JSON[int]())
	for i, key := range []string{"c", "b", "", "a", "gone"} {
		in.Write(key, i+1)
	}
	in.WriteRecord(streams.Record[string, int]{Key: "gone", Tombstone: true})
	ctx, view, derived := t.Context(), streams.Query(d, stock), streams.Query(d, shares)
	foreign := streams.Query(d, streams.FromTable(streams.NewTopology(), "stock", "stock", sdk.String(), sdk.String()))
	for _, c := range [][2]string{
		{listed(view.All(ctx)), "=3 a=4 b=2 c=1"},
		{listed(view.Range(ctx, "a", "c")), "a=4 b=2"},
		{listed(view.Range(ctx, "c", "a")), ""},
		{listed(view.Range(ctx, "", "")), ""},
		{listed(derived.All(ctx)), "=4 a=3 c=12"},
		{fmt.Sprint(view.Get(ctx, "")), "{3 true} <nil>"},
		{fmt.Sprint(view.Get(ctx, "gone")), "{0 false} <nil>"},
		{fmt.Sprint(derived.Get(ctx, "b")), "{0 false} <nil>"},
		{listed(foreign.All(ctx)), "error: the table or store of a query is not from the topology that NewApp or NewDriver has got"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestListingsLeaveOutUndecodableGlobalRows(t *testing.T) {
	topology := streams.NewTopology()
	rows := streams.FromGlobalTable(topology, "rows", "rows", streams.Int64(), streams.Int64())
	streams.From(topology, "in", sdk.String(), sdk.String()).To("out")
	d := streams.NewDriver(t, topology, streams.Config{})
	for key, value := range map[string]string{"1": "10", "2": "twenty", "3": "30", "four": "40"} {
		streams.TopicOf(d, "rows", sdk.String(), sdk.String()).Write(key, value)
	}
	view := streams.Query(d, rows)
	if got := listed(view.All(t.Context())); got != "1=10 3=30" {
		t.Error(got)
	}
	if _, err := view.Get(t.Context(), 2); !strings.Contains(fmt.Sprint(err), "twenty") {
		t.Error(err)
	}
}

func TestHandlerTellsKeysApartThatAreNotUTF8(t *testing.T) {
	topology := streams.NewTopology()
	in := streams.From(topology, "in", sdk.String(), sdk.String())
	streams.Expose(in.Table("rows"), "rows")
	streams.Expose(streams.Count(streams.Tumbling(streams.GroupByKey(in), time.Hour, 0), "hours"), "hours")
	d := streams.NewDriver(t, topology, streams.Config{})
	for _, key := range []string{"a\xfe", "a\xff", "a\ufffd"} {
		streams.TopicOf(d, "in", sdk.String(), sdk.String()).Write(key, "v")
	}
	for _, path := range []string{"/rows", "/hours"} {
		if all := served(d.Handler(), path); strings.Count(all, "keyHex") != 2 || !strings.Contains(all, `"keyHex":"61fe"`) {
			t.Error(all)
		}
		if one := served(d.Handler(), path+"?keyHex=61ff"); strings.Count(one, `"value"`) != 1 || !strings.Contains(one, `"keyHex":"61ff"`) {
			t.Error(one)
		}
		for _, wrong := range []string{"?keyHex=6", "?keyHex=61&key=a", "?keyHex=61&from=a"} {
			if got := served(d.Handler(), path+wrong); !strings.HasPrefix(got, "400 ") {
				t.Error(wrong, got)
			}
		}
	}
}

func TestAPanicInAQueryIsItsError(t *testing.T) {
	topology := streams.NewTopology()
	broken := false
	rows := streams.FromTable(topology, "in", "rows", sdk.String(), sdk.String()).Filter(func(string, string) bool {
		if broken {
			panic("broken")
		}
		return true
	})
	d := streams.NewDriver(t, topology, streams.Config{})
	streams.TopicOf(d, "in", sdk.String(), sdk.String()).Write("a", "1")
	broken = true
	if got := listed(streams.Query(d, rows).All(t.Context())); got != "error: the store rows cannot be read: panic: broken" {
		t.Fatal(got)
	}
}

func TestHandlerServesExposedTables(t *testing.T) {
	topology := streams.NewTopology()
	streams.Expose(streams.FromTable(topology, "names", "names", sdk.String(), sdk.String()), "names")
	streams.Expose(streams.FromTable(topology, "ids", "by-id", streams.Int64(), sdk.String()), "ids")
	streams.FromTable(topology, "secrets", "secrets", sdk.String(), sdk.String())
	d := streams.NewDriver(t, topology, streams.Config{})
	odd := `../<b>&key="x" ü`
	for _, key := range []string{"a", "b", odd} {
		streams.TopicOf(d, "names", sdk.String(), sdk.String()).Write(key, "v")
	}
	streams.TopicOf(d, "ids", streams.Int64(), sdk.String()).Write(7, "seven")
	const rest = `,"time":"2000-01-01T00:00:00Z"}]}`
	for _, c := range [][2]string{
		{"/names?key=a", `200 {"rows":[{"key":"a","value":"v"` + rest},
		{"/names?from=b", `200 {"rows":[{"key":"b","value":"v"` + rest},
		{"/names?key=" + url.QueryEscape(odd), `200 {"rows":[{"key":"../\u003cb\u003e\u0026key=\"x\" ü","value":"v"` + rest},
		{"/names?key=", `200 {"rows":[]}`},
		{"/ids?key=7", `200 {"rows":[{"key":7,"value":"seven"` + rest},
		{"/ids?key=seven", "400 .*no key of the type int64"},
		{"/secrets", "404 .*not exposed"},
		{"/by-id", "404 .*not exposed"},
		{"/names?limit=1001", "400 .*from 1 to 1000"},
		{"/names?kye=a", "400 .*unknown"},
		{"/names?key=a&key=b", "400 .*more than once"},
		{"/names?key=a&to=b", "400 .*either key"},
		{"/names?key=a&tasks=e30", "400 .*stands alone"},
		{"/names?key=100%", "400 .*escaped"},
		{"/names?after=b", "400 .*field next"},
		{"/names?since=2000-01-01T00:00:00Z", "400 .*no windows"},
	} {
		got := served(d.Handler(), c[0])
		if start, part, _ := strings.Cut(c[1], ".*"); !strings.HasPrefix(got, start) || !strings.Contains(got, part) {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
	if got := fmt.Sprint(pagedKeys(t, d.Handler(), "/names?limit=2")); got != "[["+odd+" a] [b]]" {
		t.Error(got)
	}
}

// pagedKeys returns the keys of each page.
func pagedKeys(t *testing.T, handler http.Handler, target string) (pages [][]any) {
	t.Helper()
	for after := ""; len(pages) == 0 || after != ""; {
		var page struct {
			Rows []struct{ Key any }
			Next string
		}
		got := served(handler, target+"&after="+after)
		if err := json.Unmarshal([]byte(strings.TrimPrefix(got, "200 ")), &page); err != nil {
			t.Fatal(got)
		}
		var keys []any
		for _, row := range page.Rows {
			keys = append(keys, row.Key)
		}
		pages, after = append(pages, keys), page.Next
	}
	return pages
}

func TestAddressesAndExposedNamesAreChecked(t *testing.T) {
	for _, address := range []string{"shop-1:8080", "ftp://shop-1", "http://:8080", "http://0.0.0.0", "http://a:b@shop", "http://shop?x"} {
		_, err := streams.NewApp(nil, "app", wordCount(), streams.Config{Address: address})
		if !strings.Contains(fmt.Sprint(err), "Config.Address") {
			t.Errorf("%s: %v", address, err)
		}
	}
	topology := streams.NewTopology()
	table := streams.FromTable(topology, "in", "rows", sdk.String(), sdk.String())
	for _, name := range []string{"rows", "rows", "a/b"} {
		streams.Expose(table, name)
	}
	_, err := streams.NewApp(nil, "app", topology, streams.Config{})
	if got := fmt.Sprint(err); !strings.Contains(got, "two tables are exposed as rows") || !strings.Contains(got, `"a/b" cannot be`) {
		t.Error(err)
	}
}

// withPassword logs in at other copies.
type withPassword struct{}

func (withPassword) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth("copy", "secret")
	return http.DefaultTransport.RoundTrip(r)
}

// queried is a copy with a table that is exposed, and one of the same store that is not.
type queried struct {
	*running
	address        string
	exposed, local streams.View[string, string]
}

func startQueried(t *testing.T, cluster *embed.Cluster) queried {
	topology := streams.NewTopology()
	table := streams.FromTable(topology, "stock", "stock", sdk.String(), sdk.String())
	local := table.Filter(func(string, string) bool { return true })
	streams.Expose(table, "stock")
	server := httptest.NewUnstartedServer(nil)
	q := queried{address: "http://" + server.Listener.Addr().String() + "/stores/"}
	q.running = startApp(t, cluster, topology, streams.Config{Address: q.address, QueryClient: &http.Client{Transport: withPassword{}}})
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.StripPrefix("/stores", q.Handler()).ServeHTTP(w, r)
	})
	server.Start()
	t.Cleanup(server.Close)
	q.exposed = streams.Query(q.App, table)
	q.local = streams.Query(q.App, local)
	return q
}

func TestQueriesAreCompleteOrFailWhileTasksMove(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), embed.Start(t)
	cluster.CreateTopic("stock", 4)
	var records []*kgo.Record
	var rows []string
	for i := range 40 {
		key := fmt.Sprintf("k%02d", i)
		records, rows = append(records, kgo.KeyStringRecord(key, fmt.Sprint(i))), append(rows, fmt.Sprint(key, "=", i))
	}
	cluster.Write("stock", records...)
	want := strings.Join(rows, " ")
	first := startQueried(t, cluster)
	wait.Equal(t, time.Minute, want, func() string { return listed(first.exposed.All(ctx)) })

	// A loop that rests in the middle of its rows holds up neither the move nor the stop.
	next, stop := iter.Pull2(first.exposed.All(ctx))
	defer stop()
	next()
	second := startQueried(t, cluster)
	complete := func(q queried) bool {
		got := listed(q.exposed.All(ctx))
		if got != want && !strings.HasPrefix(got, "error: partition") && !strings.Contains(got, "not running") {
			t.Fatal(got)
		}
		return got == want
	}
	active := func(q queried) (count int) {
		for _, task := range q.Status().Tasks {
			if task.Role == streams.Active {
				count++
			}
		}
		return count
	}
	wait.Equal(t, time.Minute, true, func() bool {
		return complete(first) && complete(second) && active(first) == 2 && active(second) == 2
	})
	wait.Equal(t, time.Minute, true, func() bool { return complete(first) && complete(second) })
	for i := range 40 {
		key := fmt.Sprintf("k%02d", i)
		wait.Equal(t, time.Minute, fmt.Sprintf("{%d true} <nil>", i), func() string {
			return fmt.Sprint(second.exposed.Get(ctx, key))
		})
	}
	if got := fmt.Sprint(pagedKeys(t, first.Handler(), "/stock?from=k10&to=k15&limit=3")); got != "[[k10 k11 k12] [k13 k14]]" {
		t.Error(got)
	}
	for _, err := range first.local.All(ctx) {
		if u, ok := errors.AsType[*streams.UnavailableError](err); !ok || u.Address != second.address || u.Restoring || u.Err != nil {
			t.Fatal(err)
		}
	}

	first.stop(t)
	if got := served(first.Handler(), "/stock?key=k01"); !strings.HasPrefix(got, "503 ") || !strings.Contains(got, "not running") {
		t.Error(got)
	}
	wait.Equal(t, time.Minute, true, func() bool { return complete(second) })
	if got := listed(second.local.All(ctx)); got != want {
		t.Error(got)
	}
}
