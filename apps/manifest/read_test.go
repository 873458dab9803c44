package manifest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"
)

func readText(content string, clusters ...string) (*Manifest, error) {
	return Read([]string{"-"}, Options{Stdin: strings.NewReader(content), Clusters: clusters})
}

func mustRead(t *testing.T, content string, clusters ...string) *Manifest {
	t.Helper()
	m, err := readText(content, clusters...)
	if err != nil {
		t.Fatalf("%v\nin:\n%.3000s", err, content)
	}
	return m
}

func written(t *testing.T, m *Manifest) string {
	t.Helper()
	var out strings.Builder
	if err := Write(&out, m); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func contentOf(t testing.TB, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// wantLines checks that an error has exactly one line for each part, in order.
func wantLines(t *testing.T, err error, parts ...string) {
	t.Helper()
	lines := strings.Split(fmt.Sprint(err), "\n")
	for i, part := range parts {
		if len(lines) != len(parts) || !strings.Contains(lines[i], part) {
			t.Errorf("got:\n%v\nwant lines with %q", err, parts)
			return
		}
	}
}

func asUTF16(content string, order binary.ByteOrder) string {
	encoded, _ := binary.Append(nil, order, utf16.Encode([]rune(content)))
	return string(encoded)
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	for _, name := range []string{"typed", "strimzi"} {
		typed, want := contentOf(t, "testdata/"+name+".yaml"), contentOf(t, "testdata/"+name+".want")
		crlf := strings.ReplaceAll(typed, "\n", "\r\n")
		for form, content := range map[string]string{
			"as typed": typed, "exported": want, "CRLF and BOM": "\ufeff" + crlf,
			"CR":              strings.ReplaceAll(typed, "\n", "\r"),
			"UTF-16LE":        asUTF16("\ufeff"+crlf, binary.LittleEndian),
			"UTF-16BE":        asUTF16(typed, binary.BigEndian),
			"joined files":    strings.ReplaceAll(typed, "---\n", "---\n\ufeff"),
			"empty documents": "---\n# none\n---\n" + typed + "---\nacls: {}\nusers: []\nregistry:\n---",
		} {
			if got := written(t, mustRead(t, content)); got != want {
				t.Fatalf("%s, %s: got\n%s", name, form, got)
			}
		}
	}
}

func TestPlaces(t *testing.T) {
	topic := mustRead(t, contentOf(t, "testdata/typed.yaml")).Topics[0]
	got := fmt.Sprint(topic.Place, topic.PartitionsPlace.Line, topic.ReplicasPlace.Line,
		topic.Config["retention.ms"].Place.Line, topic.Config["cleanup.policy"].Place.Line)
	if got != "<stdin>:5 6 7 2 10" {
		t.Error(got)
	}
}

func TestJSON(t *testing.T) {
	m := mustRead(t, "{\n\t"+`"topics": [{"name": "a", "replicas": null,
		"config": {"n": 6.048E8, "s": "\/\ud83d\ude00"}}],
		"schemas": [{"subject": "s", "schema": {"type": "object", "default": [1, "1", true, null]}}]}`)
	got := fmt.Sprint(m.Topics[0].Place, m.Topics[0].Config.Values(), m.Schemas[0].Versions[0].Text)
	if got != `<stdin>:2 map[n:604800000 s:/😀]{"type":"object","default":[1,"1",true,null]}` {
		t.Error(got)
	}
}

func TestValuesOfTopicSettings(t *testing.T) {
	const never = "9223372036854775807"
	for typed, want := range map[string]string{
		"6.048e+08": "604800000", `"6.048e+08"`: "604800000", "604_800_000": "604800000", "604800000.0": "604800000",
		"9.223372036854776e+18": never, "9223372036854776000": never, never: never, "-1": "-1", "0123": "0123",
		"9007199254740993": "9007199254740993", "0.50": "0.50", "1.25e1": "1.25e1", "1e999": "1e999", "7d": "7d",
		"Yes": "true", "off": "false", `"no"`: "no", `""`: "", "[]": "", "!!str 1e+06": "1e+06",
	} {
		if got := mustRead(t, "topics: {a: {config: {s: "+typed+"}}}").Topics[0].Config["s"].Value; got != want {
			t.Errorf("%s is read as %q, want %q", typed, got, want)
		}
	}
}

const oneTopic = "topics:\n  - name: a\n"

var refusals = [][2]string{
	{"topic: []", `:1: unknown key "topic": did you mean topics?`},
	{"image: a\nport: 1", ":1: this is no Kubernetes resource"},
	{"```yaml\n" + oneTopic, ":1: this is a code fence"},
	{"apiVersion:\u00a0v1\nkind: List\n", ":1: there is a no-break space"},
	{"text", ":1: the document must have lines"},
	{oneTopic + "    partitons: 3", `:3: unknown key "partitons": did you mean partitions?`},
	{oneTopic + "    replication-factor: 3", "did you mean replicas?"},
	{oneTopic + "    retention.ms: 3", "settings belong below config"},
	{oneTopic + "    partitions: 0", ":3: partitions cannot be"},
	{oneTopic + "    partitions: 1.000", ":3: partitions cannot be"},
	{oneTopic + "    partitions: 010", "octal"},
	{oneTopic + "    replicas: 65537", "from 1 to 32767"},
	{oneTopic + "    config:\n      retention.ms:", ":4: retention.ms has no value"},
	{oneTopic + "    config:\n      retention: {ms: 1}", ":4: retention has keys below it"},
	{oneTopic + "    name: b", ":3: name is also set in line 2"},
	{oneTopic + "queues: {a: }", ":3: the topic a is also declared at <stdin>:2"},
	{oneTopic + "\tpartitions: 3\n", ":3: YAML is indented with spaces"},
	{oneTopic + strings.Repeat("  - name: b\n", 200) + "   replicas: 3\n  - name: c\n", ":203: this is not valid YAML"},
	{oneTopic + "  - name: \"b\n" + strings.Repeat("  - name: c\n", 200), ":3: this is not valid YAML"},
	{oneTopic + "  - name: \x01\n  - name: c\n", ":3: this is not valid YAML"},
	{oneTopic + "# gr\xf6\xdfer", ":3: it is neither UTF-8 nor UTF-16"},
	{oneTopic + "<<<<<<< HEAD\n  - name: b\n=======\n", "merge conflict"},
	{oneTopic + "    partitions: {{ .Values.n }}", ":3: this is an unrendered template"},
	{oneTopic + "    partitions: ${N}", ":3: this is an unrendered template"},
	{"{{- if .Values.on }}\n" + oneTopic + "{{- end }}", ":1: this is an unrendered template"},
	{`users: [{name: "{{ user }}"}]`, "unrendered template"},
	{"topics:\n  name: a", ":2: topics is a list"},
	{"topics: [{partitions: 1}]", "name is missing"},
	{"topics: [{name: a b}]", "no topic name"},
	{"topics: {a: {name: b}}", "differs from the key"},
	{"x-a: &a [*a]", "contains itself"},
	{"acls:\n  - user: a\n    topic: *\n    allow: read\n", ":3: a value that begins with *"},
	{"acls: [{user: a, allow: reed, topic: a}]", "did you mean read?"},
	{"acls: [{user: a, deny: [], topic: a}]", "deny is empty"},
	{"acls: [{user: 'Group:ops', deny: read, topic: a}]", "write principal instead of user"},
	{"acls: [{user: a, allow: read, deny: write, topic: a}]", "exclude each other"},
	{"acls: [{user: a, allow: read}]", "one of these keys is missing: topic"},
	{"acls: [{user: a, allow: read, topic: a, host: }]", "host has no value"},
	{"acls: [{user: a, allow: all, cluster: false}]", "cluster: true"},
	{"quotas: [{user: a, connections: 1}]", "for IP addresses"},
	{"quotas: [{user: a, produce: 10Mb}]", "no limit for produce"},
	{"quotas: [{user: a, cpu: 1},\n {user: a, cpu: 2}]", `:2: the quota of user "a" is also declared`},
	{"schemas: [{subject: a, schema: {type: string}}]", "set type"},
	{"schemas: [{subject: a, file: absent.avsc}]", ":1: absent.avsc: "},
	{"schemas: [{subject: a, type: avro, versions: [{schema: a}, {schema: b, version: 1}]}]", "oldest version first"},
	{"connectors: [{name: a, config: {topics: a}}]", "connector.class is missing"},
}

func TestRefusals(t *testing.T) {
	for _, c := range refusals {
		_, err := readText(c[0])
		wantLines(t, err, c[1])
	}
}

func TestIneffectiveACLsAreNoted(t *testing.T) {
	m := mustRead(t, `acls:
  - {user: a, deny: write, group: a}
  - {user: a, deny: read, topic: a*}
  - {user: a, deny: read, topic: "*", prefix: true}
  - {user: a, deny: read, topic: a, host: example.test}
  - {user: a, deny: read, topic: a, host: 192.0.2.0/24}
  - {user: a, deny: read, topic: "a b"}`)
	wantLines(t, Problems(m.Notes), "no operation on a group", "no wildcard", "without --prefix", "no IP address",
		"no topic can have the name")
}

func TestLimits(t *testing.T) {
	bomb := "x-0: &a0 [a]\n"
	for i := range 80 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	_, err := readText(bomb)
	wantLines(t, err, "more than 500,000 nodes")
	_, err = readText(strings.Repeat("#", bytesMax+1))
	wantLines(t, err, "more than 64 MiB")
	_, err = readText("topics:\n" + strings.Repeat("- name: a\n", 2*problemsMax))
	if all, _ := errors.AsType[Problems](err); len(all) != problemsMax+1 {
		t.Errorf("%d errors", len(all))
	}
}

func manyTopics(n int) string {
	var b strings.Builder
	b.WriteString("topics:\n")
	for i := range n {
		fmt.Fprintf(&b, "  - name: t%d\n    partitions: 3\n    config:\n      retention.ms: 604800000\n", i)
	}
	return b.String()
}

func TestMemoryIsLinear(t *testing.T) {
	allocated := func(topics int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		written(t, mustRead(t, manyTopics(topics)))
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(500), allocated(5000); many > 15*few {
		t.Errorf("500 topics allocate %d bytes, and 5,000 allocate %d", few, many)
	}
}

func BenchmarkRead(b *testing.B) {
	content := manyTopics(5000)
	for b.Loop() {
		if _, err := readText(content); err != nil {
			b.Fatal(err)
		}
	}
}

func TestExamplesOfTheReference(t *testing.T) {
	page := contentOf(t, "../../docs/operate/apply-reference.md")
	inFolder(t, map[string]string{"address.avsc": "{}", "order-1.avsc": "{}", "order-2.avsc": "{}"})
	for _, rest := range strings.Split(page, "```yaml\n")[1:] {
		example, _, _ := strings.Cut(rest, "```")
		if m := mustRead(t, example); len(m.Notes) > 0 {
			t.Error(m.Notes)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range refusals {
		f.Add(c[0])
	}
	for _, name := range []string{"testdata/typed.yaml", "testdata/strimzi.yaml"} {
		for document := range strings.SplitSeq(contentOf(f, name), "---\n") {
			f.Add(document)
		}
	}
	f.Fuzz(func(t *testing.T, content string) {
		m, err := readText(strings.ReplaceAll(content, "file", "path")) // opens no file of this machine
		var first strings.Builder
		if err != nil || Write(&first, m) != nil {
			return
		}
		if second := written(t, mustRead(t, first.String())); second != first.String() {
			t.Errorf("first:\n%s\nsecond:\n%s", &first, second)
		}
	})
}
