//go:build integration

package proxy

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/big"
	"math/bits"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

var compacted = map[string]string{"cleanup.policy": "compact"}

func TestOnlyDurableRecordsGet200(t *testing.T) {
	b, s := start(t, "--timeout", "2s")
	b.CreateTopic(t, "users", 2, compacted)
	s.produce("users", `{"key":1,"value":1,"partition":0}`, `{"value":2,"partition":1}`).want(422,
		"1 of 2 records were written; records[1]", `{"partition":0,"offset":0,"error_code":null,"error":null}`,
		`{"partition":null,"offset":null,"error_code":50002`)
	s.produce("orders", `{"value":1}`).want(200, `{"offsets":[{"partition":0,"offset":0,"error_code":null,"error":null}],`+
		`"key_schema_id":null,"value_schema_id":null}`)
	s.get("/readyz").want(200)
	b.Signal(syscall.SIGSTOP)
	_, err := syscall.Wait4(b.PID(), nil, syscall.WUNTRACED, nil) // its threads do not stop at once
	must(t, err)
	s.produce("orders", `{"value":2}`).want(503, "written")
	b.Kill()
	s.get("/readyz").want(503)
	s.get("/healthz").want(200)
	b.Start()
	wantStored(t, b, "orders", "NIL=1")
	wait.Equal(t, patience, 200, func() int { return s.produce("orders", `{"value":3}`).status })
}

func zipped(content string) string {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	io.WriteString(w, content)
	w.Close()
	return packed.String()
}

func TestABadRequestWritesNothing(t *testing.T) {
	b, s := start(t, "--timeout", "1h") // a permanent error must not wait for it
	const good, nothing = `{"value":"YQ=="}`, "no record was written"
	for _, c := range []struct {
		record string
		status int
		want   string
	}{
		{"\r\n  {\"value\":'a'}", 400, "line 2, column 12: the body is not JSON"},
		{"\n{\"value\":\"\xfc\"}", 400, "line 2, column 11: the body is not UTF-8"},
		{``, 400, "not JSON"},
		{`{"value":`, 400, "not JSON"},
		{`{}]} {"records":[{}`, 400, "more text follows"},
		{`{"value":` + strings.Repeat("[", 1e6), 400, "depth"},
		{`{}],"records":[{}`, 422, "is repeated"},
		{`{"Value":1}`, 422, `records[1]: unknown field \"Value\"`},
		{`null`, 422, "records[1]: expected an object"},
		{`{"value":"a b"}`, 422, `records[1]: value: \"a b\" is not a string in Base64`},
		{`{"partition":-1}`, 422, "records[1]: partition is -1"},
		{`{"partition":1}`, 404, "records[1]: topic orders has no partition 1"},
		{`{"headers":{"a":"b"}}`, 422, "records[1]: headers must be an array"},
		{`{"headers":[{"value":""}]}`, 422, "records[1]: headers[0]: the header has no key"},
		{`{"value":"` + strings.Repeat("A", 2<<20) + `"}`, 413, "records[1] needs"},
		{strings.Repeat("{},", 99_999) + "{}", 413, "more than 100,000 records"},
	} {
		s.in("binary").produce("orders", good, c.record).want(c.status, c.want, nothing)
	}
	s.post("orders", "").want(422, "no records")
	s.post("orders", `{"records":[{"value":1}`).want(400, "not JSON")
	s.post("orders", `{"value_schema_id":1,"records":[{}]}`).want(422, "would ignore")
	s.in("avro").post("orders", `{"value_schema_id":1,"records":[{}]}`).want(415, "--registry")
	s.produce("orders/partitions/0", `{"partition":1}`).want(422, "the path 0")
	s.with("Content-Type", "application/json").produce("orders", good).want(415, "application/vnd.kafka.FORMAT")
	packed := zipped(`{"records":[{}]}`)
	s.with("Content-Encoding", "gzip").post("orders", packed[:len(packed)-4]).want(400, nothing)
	s.with("Content-Encoding", "gzip").post("orders", zipped(strings.Repeat(" ", 17<<20))).want(413, "16 MiB")
	s.with("Content-Encoding", "br").produce("orders", good).want(415, "gzip")
	_, responses := s.begin(16<<20 + 1)
	wantStatus(t, responses, 413)
	wantStored(t, b, "orders")

	b.CreateTopic(t, "users", 1, compacted)
	s.produce("users", good).want(422, "0 of 1 records", "key")
}

// begin sends the header of a request as curl does, and no body.
func (s server) begin(size int) (net.Conn, *bufio.Reader) {
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.url, "http://"))
	must(s.t, err)
	s.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "POST /topics/orders HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"+
		"Content-Type: %s\r\nContent-Length: %d\r\n\r\n", s.headers["Content-Type"], size)
	return conn, bufio.NewReader(conn)
}

func wantStatus(t *testing.T, responses *bufio.Reader, status int) {
	t.Helper()
	response, err := http.ReadResponse(responses, nil)
	if err != nil || response.StatusCode != status {
		t.Fatalf("got %v, %v, want %d", response, err, status)
	}
}

func TestNullsDigitsAndHeadersSurvive(t *testing.T) {
	b, s := start(t)
	const numbers = `[12345678901234567890123,1.10,1e400]`
	s.produce("orders", `{}`, `{"key":null,"value":null}`, `{"key":"","value":`+numbers+`}`).want(200)
	const headers = `"headers":[{"key":"a","value":"/w=="},{"key":"a","value":""},{"key":"","value":null}]`
	s.in("binary").produce("orders", `{"key":"","value":"","timestamp":0,`+headers+`}`,
		`{"key":"YQ","value":"\/w==\n"}`).want(200)
	s.in("text").produce("orders", `{"key":"k","value":"a\tb"}`).want(200)
	wantStored(t, b, "orders", "NIL=NIL", "NIL=NIL", `""=`+numbers, "=", "a=\xff", "k=a\tb")
	s.fetch("orders", "format=json").want(200, `"key":null,"value":null`, numbers)
	s.fetch("orders", "").want(200, `"timestamp":0,"key":"","value":"",`+headers)
}

func TestBodiesAsProgramsSendThem(t *testing.T) {
	b, s := start(t)
	// Fluent Bit adds its time even to a record that has one.
	const body = "\ufeff{\r\n\t\"records\" : [\r\n\r\n  {\"partition\": 0, \"value\": {\r\n" +
		`"@timestamp": 1, "@timestamp": 2, "log": "a  <b> \ud83d"}}]}` + "\r\n"
	s.with("Content-Type", "Application/vnd.kafka.json.v2+json; charset=UTF-8").post("orders/", body).want(200)
	s.with("Content-Encoding", "gzip").post("orders", zipped(body)).want(200)
	chunked := io.MultiReader(strings.NewReader(body))
	s.send("POST", "/topics/orders/partitions/0", chunked).want(200)
	const stored = `NIL={"@timestamp":1,"@timestamp":2,"log":"a  <b> \ud83d"}`
	wantStored(t, b, "orders", stored, stored, stored)
	s.produce("logs", slices.Repeat([]string{`{"value":{"log":"a line"}}`}, 100_000)...).want(200, `"offset":99999,`)
}

func TestKeysKeepTheirQuotesAndPartitions(t *testing.T) {
	b, s := start(t)
	b.CreateTopic(t, "keyed", 12, nil)
	for given, stored := range map[string]string{
		`"anna"`: `"anna"`, `42`: `42`, `{ "b": 1, "a": [ ] }`: `{"b":1,"a":[]}`, `"m\u00fcller"`: `"müller"`,
		`"a\/b\\u0041"`: `"a/b\\u0041"`, `"\u000a\u001f\u0022"`: `"\n\u001F\""`,
		`"😀\ud83d\ude00"`: `"\uD83D\uDE00\uD83D\uDE00"`,
	} {
		s.produce("keyed", `{"key":`+given+`,"value":`+stored+`}`).want(200)
	}
	java := kgo.StickyKeyPartitioner(nil).ForTopic("keyed")
	for _, r := range b.ReadAll(t, "keyed", 12) {
		if !bytes.Equal(r.Key, r.Value) || int(r.Partition) != java.Partition(r, 12) {
			t.Errorf("the key %s is stored as %s in partition %d", r.Value, r.Key, r.Partition)
		}
	}
}

func TestAThousandRequestsUseOneProducerID(t *testing.T) {
	b, s := start(t)
	var senders sync.WaitGroup
	for range 20 {
		senders.Go(func() {
			for range 50 {
				s.produce("orders", `{"value":1}`).want(200)
			}
		})
	}
	senders.Wait()
	ids := map[int64]int{}
	for _, r := range b.ReadAll(t, "orders", 1) {
		ids[r.ProducerID]++
	}
	if ids[-1] > 0 || !slices.Equal(slices.Collect(maps.Values(ids)), []int{1000}) {
		t.Errorf("the records by producer ID are %v", ids)
	}
	s.get("/metrics").want(200, "troupe_proxy_clients{} 1\n", "troupe_proxy_records_written_total{} 1000\n",
		`troupe_proxy_requests_total{operation="produce",status="200"} 1000`)
}

func TestARefusedRecordFailsNoOtherRequest(t *testing.T) {
	b, s := start(t)
	b.CreateTopic(t, "users", 1, compacted)
	var senders sync.WaitGroup
	for sender := range 8 {
		senders.Go(func() {
			for i := range 25 {
				s.produce("users", fmt.Sprintf(`{"key":[%d,%d],"value":1}`, sender, i)).want(200)
				if i%8 == sender {
					s.produce("users", `{"value":1}`).want(422)
				}
			}
		})
	}
	senders.Wait()
	if got := len(b.ReadAll(t, "users", 1)); got != 200 {
		t.Errorf("%d records are stored", got)
	}
}

func TestATopicCanGrowAndBeCreatedAgain(t *testing.T) {
	b, s := start(t)
	admin := kadm.NewClient(b.NewClient(t))
	s.produce("orders", `{"value":1}`).want(200)
	_, err := admin.DeleteTopic(t.Context(), "orders")
	must(t, err)
	b.CreateTopic(t, "orders", 1, nil)
	s.produce("orders", `{"value":2}`).want(200)
	wantStored(t, b, "orders", "NIL=2")
	s.fetch("orders", "format=json").want(200, `"value":2`)
	_, err = admin.UpdatePartitions(t.Context(), 2, "orders")
	must(t, err)
	wait.Equal(t, patience, 200, func() int { return s.produce("orders/partitions/1", `{}`).status })
}

func TestADecimalThatCouldBeBytesIsRefused(t *testing.T) {
	t.Parallel()
	brokers, registry := broker.ServeKafkaAndRegistry(t, nil)
	s := startProxy(t, brokers, "--registry", registry).in("avro")
	post := func(value string) reply {
		const schema = `{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}`
		return s.post("prices", fmt.Sprintf(`{"value_schema":%q,"records":[{"value":%s}]}`, schema, value))
	}
	post(`"1.5"`).want(422, "without quotes")
	post(`1.5`).want(200)
	post(`"\u0031\u002e\u0035"`).want(200)
	s.fetch("prices", "format=avro").want(200, `"value":1.50`, `"value":32230.93`, `"next_offset":2`)
}

func TestSchemas(t *testing.T) {
	t.Parallel()
	brokers, registry := broker.ServeKafkaAndRegistry(t, nil)
	s := startProxy(t, brokers, "--registry", registry)
	for i, c := range []struct{ format, schema, value, stored string }{
		{"avro", `{"type":"record","name":"U","fields":[{"name":"n","type":["null","string"]}]}`,
			`{"n":{"string":"a"}}`, "\x02\x02a"},
		{"jsonschema", `{"type":"object","properties":{"n":{"type":"string"}}}`, `{"n": "a"}`, `{"n":"a"}`},
		{"protobuf", `syntax = "proto3"; message U { string n = 1; }`, `{"n":"a"}`, "\x00\x0a\x01a"},
	} {
		post := func(body string, args ...any) reply {
			return s.in(c.format).post(c.format, fmt.Sprintf(body, args...))
		}
		id := i + 1
		post(`{"records":[{"key":%s,"value":%[1]s}],"key_schema":%q,"value_schema":%[2]q}`, c.value, c.schema).
			want(200, fmt.Sprintf(`"key_schema_id":%d,"value_schema_id":%[1]d`, id))
		post(`{"value_schema_id":%d,"records":[{"value":%s},{"value":{"n":5}}]}`, id, c.value).
			want(422, "42203", "records[1]: value")
		post(`{"value_schema_id":"%d","records":[{"value":%s},{"value":null}]}`, id, c.value).want(200, `"offset":2`)
		post(`{"records":[{"key":1}]}`).want(422, "42201")
		post(`{"records":[{"value":1}]}`).want(422, "42202")
		post(`{"value_schema":"{","records":[{}]}`).want(422, "42205")
		post(`{"value_schema_id":99,"records":[{}]}`).want(422, "42205")
		stored := base64.StdEncoding.EncodeToString(append([]byte{0, 0, 0, 0, byte(id)}, c.stored...))
		s.fetch(c.format, "").want(200, fmt.Sprintf(`"key":%q,"value":%[1]q`, stored))
		s.in("binary").produce(c.format, `{"value":"AAAAAGMB"}`, `{"value":"`+stored+`"}`).want(200)
		s.fetch(c.format, "offset=2&format="+c.format).want(200, `"value":null`,
			`"value":"AAAAAGMB","value_error":"schema 99`, `"value":{"n":"a"}`, `"next_offset":5`)
	}
	s.in("avro").post("protobuf", `{"value_schema_id":3,"records":[{}]}`).want(422, "has the type PROTOBUF")
	avro, byID := s.in("avro"), `{"value_schema_id":%d,"records":[{"value":7}]}`
	avro.post("counts", `{"value_schema":"\"int\"","records":[{"value":7}]}`).want(200, `"value_schema_id":4`)
	avro.post("totals", `{"value_schema":"\"long\"","records":[{"value":7}]}`).want(200, `"value_schema_id":5`)
	avro.post("totals", fmt.Sprintf(byID, 4)).want(422, "42205", "incompatible with the subject totals-value")
	avro.post("counts", fmt.Sprintf(byID, 5)).want(200)
	avro.post("unregistered", fmt.Sprintf(byID, 4)).want(200)

	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }))
	defer down.Close()
	s = startProxy(t, brokers, "--registry", down.URL)
	s.fetch("avro", "format=avro").want(503, "registry")
	s.in("avro").post("avro", `{"value_schema":"\"int\"","records":[{}]}`).want(503, "registry")
}

func TestARefusedRequestRegistersNoSchema(t *testing.T) {
	t.Parallel()
	brokers, registry := broker.ServeKafkaAndRegistry(t, nil)
	s := startProxy(t, brokers, "--registry", registry).in("avro")
	post := func(fields, record string) reply {
		return s.post("t", fmt.Sprintf(`{%s,"records":[%s]}`, fields, record))
	}
	const ints, texts = `_schema":"\"int\""`, `_schema":"\"string\""`
	post(`"key`+ints+`,"value`+ints, `{"key":1,"value":"a"}`).want(422, "42203")
	post(`"value`+ints, `{"value":1,"partition":99}`).want(404)
	post(`"value`+texts, `{"value":"a"}`).want(200, `"value_schema_id":1`)
	post(`"key`+ints+`,"value`+ints, `{"key":1,"value":1}`).want(422, "42205", "incompatible")
	post(`"key`+texts+`,"value`+texts, `{"key":"k","value":"a"}`).want(200, `"key_schema_id":1`)

	post(`"value_schema_id":1,"value`+ints, `{"value":"a"}`).want(422, "42205", "is not schema 1")
	post(`"value_schema_id":1,"value_schema":"{\"type\": \"string\"}"`, `{"value":"a"}`).want(200)
}

func TestAStopFinishesRequests(t *testing.T) {
	b, s := start(t)
	const body = `{"records":[{"value":1}]}`
	waited := make(chan reply, 1)
	go func() { waited <- s.fetch("orders", "timeout=60000") }()
	wait.Until(t, patience, "the fetch", func() bool { return strings.Contains(s.get("/metrics").body, "clients{} 1") })
	conn, responses := s.begin(len(body))
	wantStatus(t, responses, 100)
	must(t, s.process.Process.Signal(syscall.SIGTERM))
	(<-waited).want(200, `"records":[]`)
	s.get("/readyz").want(503, "stopping")
	wait.Equal(t, patience, 503, func() int { return s.get("/topics").status })
	io.WriteString(conn, body)
	wantStatus(t, responses, 200)
	must(t, s.process.Wait())
	wantStored(t, b, "orders", "NIL=1")
}

func TestLargeRequestsShareBoundedMemory(t *testing.T) {
	_, s := start(t)
	body := zipped(`{"records":[` + strings.Repeat(`{"value":"`+strings.Repeat("a", 150_000)+`"},`, 99) + `{}]}`)
	var senders sync.WaitGroup
	var written atomic.Int64
	for range 80 {
		senders.Go(func() {
			if r := s.with("Content-Encoding", "gzip").post("orders", body); r.status == 200 {
				written.Add(100)
			} else {
				r.want(503, "no record was written")
			}
		})
	}
	senders.Wait()
	t.Logf("%d records were written with %.0f MiB", written.Load(), s.peakMiB())
	if written.Load() == 0 || s.peakMiB() > 1000 {
		t.Error("no request has succeeded, or the memory is not bounded")
	}
	s.get("/topics/orders/partitions/0/offsets").want(200, fmt.Sprintf(`"end_offset":%d}`, written.Load()))
	s.with("Content-Encoding", "gzip").post("orders", body).want(200)
}

func TestAStopCanBeDelayed(t *testing.T) {
	_, s := start(t, "--stop-delay", "1h")
	must(t, s.process.Process.Signal(syscall.SIGTERM))
	s.fetch("orders", "timeout=300").want(200)
	s.produce("orders", `{}`).want(200)
}

func TestConfirmedRecordsSurviveTheirLeader(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}},
		"auto.create.topics.enable=true")
	s := startProxy(t, strings.Join(c.Addrs(), ","))
	s.produce("orders/partitions/0", `{"value":1}`).want(200)
	var partition struct{ Leader int32 }
	must(t, json.Unmarshal([]byte(s.get("/topics/orders/partitions/0").want(200).body), &partition))
	c.Node(partition.Leader).Kill()
	wait.Equal(t, patience, 200, func() int { return s.produce("orders/partitions/0", `{"value":2}`).status })
	wait.Equal(t, patience, 200, func() int { return s.fetch("orders", "").status })
	s.fetch("orders", "format=json").want(200, `"value":1`, `"value":2`)
}

func TestInputThatIsNearlyRight(t *testing.T) {
	b, s := start(t)
	s.in("binary").produce("orders", `{"key":"user42"}`).want(422, "Base64")
	s.produce("orders", `{"headers":[{"key":"event","value":"created"}]}`).want(422, "Base64")
	s.produce("orders", `{"timestamp":1795176000}`).want(422, "send milliseconds")
	s.with("Content-Type", "application/vnd.kafka.binary.v1+json").produce("orders", `{"key":"dXNlcg"}`).want(200)
	wantStored(t, b, "orders", "user=NIL")
	s.get("/healthy").want(200)
	s.get("/ready").want(200)
}

// Python's http.client reads the response only after its last write.
func TestLargeBodyGetsItsStatusAfterTheLastByte(t *testing.T) {
	_, s := start(t)
	request, err := http.NewRequest(http.MethodPost, s.url+"/topics/orders", bytes.NewReader(make([]byte, 40<<20)))
	must(t, err)
	request.Header.Set("Content-Type", s.headers["Content-Type"])
	conn, err := net.Dial("tcp", request.Host)
	must(t, err)
	defer conn.Close()
	must(t, request.Write(conn))
	wantStatus(t, bufio.NewReader(conn), 413)
}

func TestRequestsWithoutKeysAreSpread(t *testing.T) {
	b, s := start(t)
	b.CreateTopic(t, "events", 3, nil)
	used := map[string]bool{}
	for range 50 {
		partition, _, _ := strings.Cut(s.produce("events", `{"value":1}`).want(200).body, `,"offset"`)
		used[partition] = true
	}
	if len(used) != 3 {
		t.Errorf("the records went to %v", used)
	}
}

func TestEveryAmountIsTakenInAvrosByteForm(t *testing.T) {
	t.Parallel()
	brokers, registry := broker.ServeKafkaAndRegistry(t, nil)
	s := startProxy(t, brokers, "--registry", registry).in("avro")
	var amounts []string
	for cents := range 100_000 {
		var characters []rune
		for _, b := range big.NewInt(int64(cents)).FillBytes(make([]byte, bits.Len(uint(cents))/8+1)) {
			characters = append(characters, rune(b))
		}
		amounts = append(amounts, string(characters))
	}
	value, err := json.Marshal(amounts)
	must(t, err)
	const schema = `{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}}`
	s.post("prices", fmt.Sprintf(`{"value_schema":%q,"records":[{"value":%s}]}`, schema, value)).want(200)
	s.fetch("prices", "format=avro").want(200, `[0.00,0.01,`, `,125.93,125.94,125.95,`, `,999.99]`)
}
