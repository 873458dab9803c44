package definition

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func load(t *testing.T, name, content string) ([]Connector, error) {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load([]string{path}, nil)
}

func TestFormsGiveTheSameSettings(t *testing.T) {
	want := map[string]string{"name": "orders", "connector.class": "Sink", "tasks.max": "2", "topics": "a,b", "db.user": "no",
		"db.pin": "0123", "db.version": "1.10", "db.url": "http://zürich/#a,}"}
	const flat = `"connector.class": "Sink", "tasks.max": 2, "topics": ["a", "b"], "db.user": "no", "db.pin": "0123",
		"db": {"version": 1.10, "url": "http:\/\/zürich/#a,}"}, "unset": null`
	const nested = "db:\n  user: no\n  pin: 0123\n  version: 1.10 # not 1.1\n  url: http://zürich/#a,}\ntopics:\n- a\n- b\n"
	indented := "    " + strings.ReplaceAll(nested, "\n", "\n    ")
	for _, form := range []struct{ extension, content string }{
		{".json", "{" + flat + "}"},
		{".json", `// the orders` + "\n" + `[{"name": "orders", /* " */ "config": {` + flat + `,}, "tasks": [], "type": "sink"},]`},
		{".yaml", "# a=b\n---\nconnector.class: Sink\ntasks.max: 2\n" + nested + "---\n"},
		{".yml", "name: orders\nconfig:\n    <<: {connector.class: Sink, tasks.max: 1}\n    tasks.max: 2\n" + indented},
		{".yaml", "apiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector\nmetadata:\n  name: orders\n  labels: {a: b}\n" +
			"spec:\n  class: Sink\n  tasksMax: 2\n  autoRestart: {enabled: true}\n  config:\n" + indented},
		{".properties", "! old\nconnector.class = Sink\ntasks.max: 2\ntopics=a,\\\n  b\ndb.user=no\ndb.pin=0123 \ndb.version=1.10\n" +
			"db.url=http://zürich/#a,}"},
	} {
		windows := strings.ReplaceAll(form.content, "\n", "\r\n")
		little, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
		big, _ := unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().String(windows)
		for i, content := range []string{form.content, "```\n" + form.content + "\n```", "\ufeff" + windows, little, big} {
			for _, name := range []string{"orders" + form.extension, "orders.txt"} {
				all, err := load(t, name, content)
				if err != nil || len(all) != 1 || !maps.Equal(all[0].Settings, want) {
					t.Errorf("encoding %d of %s gives %v, %v:\n%s", i, name, all, err, form.content)
				}
			}
		}
	}
}

func TestSeveralConnectors(t *testing.T) {
	for _, content := range []string{
		"name: a\n---\nname: b\ninitial_state: paused\nconfig: {}\n",
		"- name: a\n- {apiVersion: v1, kind: KafkaConnector, metadata: {name: b}, spec: {pause: true}}\n",
		`{"name": "a"}` + "\n" + `{"config": {"name": "b"}, "initial_state": "PAUSED"}`,
	} {
		all, err := Load([]string{"-"}, strings.NewReader(content))
		if err != nil || len(all) != 2 || all[0].Name+all[0].State != "a" || all[1].Name+all[1].State != "bPAUSED" {
			t.Errorf("%s gives %v, %v", content, all, err)
		}
	}
}

func TestRefusalsNameLineAndCause(t *testing.T) {
	bomb := "a0: &a0 {x: y}\n"
	for i := 1; i < 30; i++ {
		bomb += fmt.Sprintf("a%d: &a%[1]d {x: *a%d, y: *a%[2]d}\n", i, i-1)
	}
	for _, c := range []struct{ name, content, want string }{
		{"a.json", "{\"a\": 1,\n\"a\": 2}", "line 2: a is set in line 1 too"},
		{"a.yaml", "a.b: 1\na:\n  b: 2", "line 3: a.b is set in line 1 too"},
		{"a.properties", "a=1\n\na=s3cret", "line 3: a is set in line 1 too"},
		{"a.json", "{\"a\": 1\n\"b\": 2}", "line 2: it is not JSON"},
		{"a.json", "{}\n{\n“a”: 1}", "line 3: it is not JSON: JSON has straight double quotes"},
		{"a.json", "{\"a\":\n1", "line 2: it is not JSON: unexpected end"},
		{"a.json", "{\"a\": 1}\n/* open\n{\"b\": 2}", "line 2: it is not JSON"},
		{"a.json", `{"name": "a", "topics": "t", "config": {}}`, "line 1: topics stands beside config"},
		{"a.json", `{"name": "a", "config": {"name": "b"}}`, "two names, a and b"},
		{"a.json", `[{"name": "a"},` + "\n" + `{"b": 1}]`, "line 2: the connector has no name"},
		{"a.json", `[{"name": "a"}, {"name": "a"}]`, "the name a is also that of"},
		{"a.yaml", "a: 1\npassword: !s3cret", "line 2: a value that begins with ! or & needs quotes"},
		{"a.yaml", "password: &s3cret", "needs quotes"},
		{"a.yaml", "password: *s3cret", "put it in quotes"},
		{"a.yaml", "a:\u00a01\nb: 2", "line 1 has a no-break space"},
		{"a.yaml", "a:\n\tb: 1", "not tabs"},
		{"a.yaml", "transforms:\n- type: x", "line 2: a single value is expected"},
		{"a.yaml", "apiVersion: v1\nkind: KafkaTopic", "this KafkaTopic is no KafkaConnector"},
		{"a.yaml", "some words", "line 1: names with their values are expected"},
		{"a.yaml", "# nothing", "it has no connector"},
		{"a.yaml", "a: &a {b: *a}", "nested too deeply"},
		{"a.yaml", bomb, "too many settings"},
		{"a.properties", "a=1\nb=z\xfcrich", "line 2: it is neither UTF-8 nor UTF-16"},
	} {
		if _, err := load(t, c.name, c.content); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%.80q gives %v, want %q", c.content, err, c.want)
		}
	}
}
