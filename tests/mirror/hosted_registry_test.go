//go:build integration

package mirror

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// restRegistry is a broker with a registry.
type restRegistry struct {
	*region
	url string
}

func newRESTRegistry(t *testing.T) restRegistry {
	kafka, address := broker.ServeKafkaAndRegistry(t, nil)
	return restRegistry{&region{t: t, bootstrap: kafka}, address}
}

// call returns a response without its timestamps.
func (r restRegistry) call(method, path, body string) string {
	r.t.Helper()
	q, err := http.NewRequest(method, r.url+path, strings.NewReader(body))
	r.must(err)
	q.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(q)
	r.must(err)
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body)
	r.must(unless(response.StatusCode == http.StatusOK, "%s %s: %s", method, path, answer))
	return regexp.MustCompile(`"ts":\d+`).ReplaceAllString(string(answer), "")
}

func (r restRegistry) register(subject, schema, more string) string {
	r.t.Helper()
	return r.call("POST", "/subjects/"+url.PathEscape(subject)+"/versions",
		fmt.Sprintf(`{"schema":%q%s}`, schema, more))
}

func (r restRegistry) expect(path, want string) {
	r.t.Helper()
	if got := r.call("GET", path, ""); !strings.Contains(got, want) {
		r.t.Errorf("%s is\n%s, want\n%s", path, got, want)
	}
}

// hosted returns the properties for a front that wants a login, has pages of two entries, throttles
// and allows no write.
func (r restRegistry) hosted() string {
	to, _ := url.Parse(r.url)
	proxy := httputil.NewSingleHostReverseProxy(to)
	var requests atomic.Int32
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch _, secret, _ := q.BasicAuth(); {
		case secret != "hunter2" || q.Method != "GET":
			w.WriteHeader(http.StatusUnauthorized)
		case requests.Add(1)%40 == 3:
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			q.Header.Del("Authorization")
			q.URL.RawQuery += "&limit=2"
			proxy.ServeHTTP(w, q)
		}
	}))
	r.t.Cleanup(front.Close)
	return r.file("schema.registry.url=" + front.URL + "\nbasic.auth.credentials.source=USER_INFO\n" +
		"config.providers=file\nbasic.auth.user.info=key:${file:" + r.file("hunter2") + "}")
}

func (r restRegistry) copyFrom(source string, flags ...string) (changes int) {
	r.t.Helper()
	var report struct{ Changes []json.RawMessage }
	r.decode(&report, append([]string{"schema", "copy", "--from", source, "--registry", r.url}, flags...)...)
	return len(report.Changes)
}

const allSchemas = "/schemas?deleted=true&subjectPrefix=:*:"

func filledRegistry(t *testing.T) restRegistry {
	r := newRESTRegistry(t)
	r.call("PUT", "/config", `{"compatibility":"NONE"}`)
	for _, schema := range []string{`"int"`, `"string"`, `"long"`, `"bytes"`} {
		r.register("orders-value", schema, "")
	}
	r.register("shares an ID", `"long"`, "")
	r.register("gone", `{"type":"object"}`, `,"schemaType":"JSON","metadata":{"properties":{"owner":"a"}}`)
	r.register(":.staging:orders-value", `"double"`, "")
	r.register("z/money.proto", `syntax = "proto3"; message Money { int64 cents = 1; }`, `,"schemaType":"PROTOBUF"`)
	r.register("bill", `syntax = "proto3"; import "m.proto"; message Bill { Money total = 1; }`,
		`,"schemaType":"PROTOBUF","references":[{"name":"m.proto","subject":"z/money.proto","version":1}]`)
	for _, path := range []string{"gone", "orders-value/versions/1", "orders-value/versions/2",
		"orders-value/versions/2?permanent=true"} {
		r.call("DELETE", "/subjects/"+path, "")
	}
	r.call("PUT", "/config/bill", `{"compatibility":"FULL"}`)
	r.call("PUT", "/config/:.staging:", `{"compatibility":"FORWARD"}`)
	return r
}

func TestHostedRegistryIsCopiedWithItsIDs(t *testing.T) {
	t.Parallel()
	old, next := filledRegistry(t), newRESTRegistry(t)
	source := old.hosted()
	planned := next.copyFrom(source, "--dry-run")
	next.expect(allSchemas, "[]")
	made := next.copyFrom(source)
	next.must(unless(made == planned, "%d changes are made, and %d were planned", made, planned))
	for _, path := range []string{allSchemas, "/subjects", "/config", "/config/bill", "/config/:.staging:"} {
		next.expect(path, old.call("GET", path, ""))
	}
	next.must(unless(next.copyFrom(source) == 0, "a second copy has changes"))

	old.register("orders-value", `"float"`, "")
	old.call("DELETE", "/subjects/bill", "")
	old.call("DELETE", "/subjects/z%2Fmoney.proto", "")
	old.call("DELETE", "/config/bill", "")
	next.call("PUT", "/mode/gone", `{"mode":"IMPORT"}`) // as a killed copy leaves it
	next.call("PUT", "/config", `{"normalize":true}`)
	old.register("unsorted", `{"type":"object","description":"a"}`, `,"schemaType":"JSON"`)
	next.copyFrom(source)
	next.expect(allSchemas, old.call("GET", allSchemas, ""))
	next.expect("/config/bill", "NONE")
	for _, subject := range []string{"gone", "orders-value"} {
		got, want := next.register(subject, `"null"`, ""), old.register(subject, `"null"`, "")
		next.must(unless(got == want, "a new schema is %s, want %s", got, want))
	}
}

func TestHostedRegistryWithConflictsIsNotCopied(t *testing.T) {
	t.Parallel()
	source, next := filledRegistry(t).hosted(), newRESTRegistry(t)
	next.register("own", `"boolean"`, "")
	next.call("PUT", "/mode/gone", `{"mode":"READONLY"}`)
	before := next.call("GET", allSchemas, "")
	for excluded, conflict := range map[string]string{"none": "The ID 1 of orders-value:1 belongs to another schema",
		"orders-*": "gone has the mode READONLY", "orders-*,gone,z*": "references z/money.proto:1"} {
		next.refused(conflict, "schema", "copy", "--from", source, "--registry", next.url,
			"--exclude-subjects", excluded)
		next.expect(allSchemas, before)
	}
	next.copyFrom(source, "--context", "old")
	next.expect("/schemas/ids/1?subject=:.old:", `\"int\"`)
	next.copyFrom(source, "--exclude-subjects", "orders-*,gone")
	next.expect("/config", "BACKWARD")
	next.expect("/config/z%2Fmoney.proto", "NONE")
}
