//go:build integration

package releases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
)

// request sends a body as JSON, unless it is nil. It returns the response's status and body.
func request(t *testing.T, method, url string, body any, headers ...string) (int, string) {
	t.Helper()
	var content bytes.Buffer
	if body != nil {
		must(t, json.NewEncoder(&content).Encode(body))
	}
	q, err := http.NewRequestWithContext(t.Context(), method, url, &content)
	must(t, err)
	q.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	must(t, err)
	return r.StatusCode, string(bytes.TrimSpace(text))
}

// succeed repeats a request while its server is not ready, and returns the response's body.
func succeed(t *testing.T, method, url string, body any, headers ...string) (text string) {
	t.Helper()
	var status int
	await(t, method+" "+url, func() string {
		status, text = request(t, method, url, body, headers...)
		if status == 0 || status >= http.StatusInternalServerError {
			return text
		}
		return ""
	})
	if status >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %d %s", method, url, status, text)
	}
	return text
}

func (n *node) registryURL(path string) string {
	return "http://admin:" + password + "@" + n.registry + path
}

// avro returns the body that registers a record with these fields after its first.
func avro(fields string) map[string]any {
	return map[string]any{"schema": `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}` + fields + `]}`}
}

// fillRegistry registers five schemas in three formats, one with a reference. It deletes a version.
func (n *node) fillRegistry(t *testing.T) {
	register := func(subject string, body map[string]any) {
		succeed(t, "POST", n.registryURL("/subjects/"+subject+"/versions"), body)
	}
	register("orders-value", avro(""))
	register("orders-value", avro(`,{"name":"note","type":"string","default":""}`))
	register("profiles-value", map[string]any{"schemaType": "JSON", "schema": `{"type":"object","properties":{"name":{"type":"string"}}}`})
	register("money", map[string]any{"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; message Money { int64 cents = 1; }`})
	register("payments-value", map[string]any{"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; import "money.proto"; message Payment { Money sum = 1; }`,
		"references": []any{map[string]any{"name": "money.proto", "subject": "money", "version": 1}}})
	succeed(t, "PUT", n.registryURL("/config/orders-value"), map[string]any{"compatibility": "FULL"})
	succeed(t, "DELETE", n.registryURL("/subjects/orders-value/versions/1"), nil)
}

func (n *node) describeRegistry(t *testing.T, lists map[string][]string) {
	for _, path := range []string{"/subjects", "/schemas?deleted=true", "/subjects/orders-value/versions", "/config/orders-value",
		"/subjects/money/versions/1/referencedby"} {
		var response any // printed with sorted members
		must(t, json.Unmarshal([]byte(succeed(t, "GET", n.registryURL(path), nil)), &response))
		lists["registry "+path] = []string{fmt.Sprint(response)}
	}
}

// checkRegistryWorks checks that a new schema gets the next id, or a gap after lost history.
func (n *node) checkRegistryWorks(t *testing.T) {
	var registered struct{ ID int }
	text := succeed(t, "POST", n.registryURL("/subjects/orders-value/versions"), avro(`,{"name":"cents","type":"long","default":0}`))
	must(t, json.Unmarshal([]byte(text), &registered))
	if n.mayLackHistory && registered.ID <= 10_005 {
		t.Errorf("a new schema: got %s, want an id after a gap of 10,000", text)
	} else if !n.mayLackHistory && registered.ID != 6 {
		t.Errorf("a new schema: got %s, want the id 6", text)
	}
}
