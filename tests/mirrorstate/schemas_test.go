//go:build integration

package mirrorstate

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// call sends a request to the registry, and returns the status and the body of the response.
func (s *site) call(method, path, body string) string {
	s.Helper()
	q, err := http.NewRequestWithContext(s.limited(), method, s.registry+path, strings.NewReader(body))
	s.must(err)
	q.Header.Set("Content-Type", "application/json")
	q.Close = true
	r, err := http.DefaultClient.Do(q)
	s.must(err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	s.must(err)
	return fmt.Sprintf("%d %s", r.StatusCode, text)
}

var (
	idField    = regexp.MustCompile(`^200 .*"id":(\d+)`)
	recordName = regexp.MustCompile(`^200 .*(Record\w+)`)
)

// part returns what a pattern's group matches, or else the whole text.
func part(pattern *regexp.Regexp, text string) string {
	if found := pattern.FindStringSubmatch(text); found != nil {
		return found[1]
	}
	return text
}

// register returns the id of a record's schema in the subject of the same name.
func (s *site) register(name string) string {
	s.Helper()
	body, err := json.Marshal(map[string]string{"schema": `{"type":"record","name":"Record` + name + `","fields":[{"name":"n","type":"int"}]}`})
	s.must(err)
	return part(idField, s.call(http.MethodPost, "/subjects/"+name+"-value/versions", string(body)))
}

func (s *site) schema(id int) string {
	s.Helper()
	return part(recordName, s.call(http.MethodGet, fmt.Sprint("/schemas/ids/", id), ""))
}

func TestSchemasFailOverAndBack(t *testing.T) {
	t.Parallel()
	a, b := startSource(t), startSite(t)
	// This has the registry create its topic.
	b.expect("the subjects", strings.TrimSpace(b.call(http.MethodGet, "/subjects", "")), "200 []")
	a.expect("the ids", a.register("orders")+a.register("gone"), "12")
	for _, query := range []string{"", "?permanent=true"} {
		a.call(http.MethodDelete, "/subjects/gone-value"+query, "")
	}
	a.troupe("topic create orders --config confluent.value.schema.validation=true")
	const order = "\x00\x00\x00\x00\x01\x02"
	a.produce("orders", order)
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	b.expect("the validated topic's end", b.end("orders"), "1")
	b.expect("the schema 1", b.schema(1), "Recordorders")
	b.expect("the id by subject", part(idField, b.call(http.MethodGet, "/subjects/orders-value/versions/latest", "")), "1")
	b.expect("the id of a known schema", b.register("orders"), "1")
	for _, refusal := range []string{b.register("new"), b.call(http.MethodDelete, "/subjects/orders-value", "")} {
		if !strings.HasPrefix(refusal, "422 ") || !strings.Contains(refusal, "troupe mirror promote m") {
			t.Errorf("a change of the copy: %s", refusal)
		}
	}
	a.expect("the next id", a.register("users"), "3")
	b.eventually("the schema 3", "Recordusers", func() string { return b.schema(3) })
	b.troupe("mirror pause m")
	b.node.Kill()
	b.start()
	b.expect("the schema 3 from a new leader", b.schema(3), "Recordusers")

	a.expect("an id that the failover loses", a.register("lost"), "4")
	b.troupe("mirror failover m --yes")
	b.expect("the ids after the failover", b.register("stock")+" "+b.register("bills"), "10004 10005")
	b.produce("orders", order)

	// The old source runs on, with its catalog.
	a.expect("its schema 4", a.schema(4), "Recordlost")
	a.troupe("mirror failback back --from %s --yes", b.node.Addr)
	a.awaitCut(b)
	a.eventually("the schema 10004 after the failback", "Recordstock", func() string { return a.schema(10004) })
	a.troupe("mirror promote back --yes")
	a.expect("the next id", a.register("lost"), "10006")
}
