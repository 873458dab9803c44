//go:build integration

package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"flag"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The sample is a seeded input for each topology, and the results that Kafka Streams 4.3.1 gave for
// it in its TopologyTestDriver, without caching. Both have the formats of this command. To record
// them again, as after adding a topology:
//
//	TROUPE_STREAMS_ORACLE=FOLDER go test -tags integration ./tests/topologies -run Sample -record
const (
	sampleInput   = "testdata/input.jsonl.gz"
	sampleResults = "testdata/java.jsonl.gz"
)

var record = flag.Bool("record", false, "replace the sample with one from TROUPE_STREAMS_ORACLE")

// needsPunctualInput lists the topologies whose results in Java, after a late record, depend on
// what a store happens to retain.
var needsPunctualInput = []string{"sliding", "stream-inner-join", "stream-left-join", "stream-outer-join"}

func TestResultsEqualTheSampleOfJava(t *testing.T) {
	if *record {
		recordSample(t)
	}
	want, got := splitRuns(readPacked(t, sampleResults)), splitRuns(results(t, readPacked(t, sampleInput), false))
	if len(got) != len(want) {
		t.Fatalf("got %d runs, want %d", len(got), len(want))
	}
	missing := maps.Clone(topologies)
	for i, run := range want {
		delete(missing, run.topology)
		theirs, ours := append(run.normalize(t), "nothing"), append(got[i].normalize(t), "nothing")
		if len(run.lines) == 0 {
			t.Errorf("run %d, %s: the sample has no results", i, run.topology)
		}
		for n := range min(len(ours), len(theirs)) {
			if ours[n] != theirs[n] {
				t.Errorf("run %d, %s: got %s, want %s", i, run.topology, ours[n], theirs[n])
				break
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("the sample lacks %v: record it again", slices.Sorted(maps.Keys(missing)))
	}
}

// TestResultsEqualThoseOfJava compares ten seeds with a running Kafka Streams.
func TestResultsEqualThoseOfJava(t *testing.T) {
	args := []string{"1", "10", "go", "run", "-tags=integration", "."}
	report, err := exec.CommandContext(t.Context(), oracleProgram(t, "compare"), args...).CombinedOutput()
	t.Logf("%s", report)
	must(t, err)
}

// oracleProgram returns the path of a program in the folder TROUPE_STREAMS_ORACLE. "oracle"
// generates input and runs it on Kafka Streams. "compare" takes a seed, a number of runs and a
// command, and gives the same input to both.
func oracleProgram(t *testing.T, name string) string {
	folder := os.Getenv("TROUPE_STREAMS_ORACLE")
	if folder == "" {
		t.Skip("set TROUPE_STREAMS_ORACLE to the folder of the oracle")
	}
	return filepath.Join(folder, name)
}

// recordSample stores two runs of 200 records for each topology, in which no record is late. Most
// topologies get two more, with records that are up to 50 ms out of order.
func recordSample(t *testing.T) {
	oracle := func(input string, args ...string) string {
		command := exec.CommandContext(t.Context(), oracleProgram(t, "oracle"), args...)
		command.Stdin = strings.NewReader(input)
		command.Stderr = os.Stderr
		out, err := command.Output()
		must(t, err)
		return string(out)
	}
	input := oracle("", "generate", "all", "1", "200", "2", "5")
	for _, run := range splitRuns(oracle("", "generate", "all", "3", "200", "2", "50")) {
		if !slices.Contains(needsPunctualInput, run.topology) {
			input += `{"topology":"` + run.topology + "\"}\n" + strings.Join(run.lines, "")
		}
	}
	writePacked(t, sampleResults, oracle(input, "run"))
	writePacked(t, sampleInput, input)
}

// topologyRun is the records or the results of one run.
type topologyRun struct {
	topology string
	lines    []string
}

func splitRuns(text string) (runs []topologyRun) {
	for line := range strings.Lines(text) {
		if rest, begins := strings.CutPrefix(line, `{"topology":"`); begins {
			name, _, _ := strings.Cut(rest, `"`)
			runs = append(runs, topologyRun{topology: name})
			continue
		}
		last := &runs[len(runs)-1]
		last.lines = append(last.lines, line)
	}
	return runs
}

// normalize returns results in a form in which ours and Java's must be equal. The results of one
// input record have an order only within a key and window. Java emits the unmatched records of a
// join of streams later than it could, and some new sliding windows twice.
func (r topologyRun) normalize(t *testing.T) (texts []string) {
	lines := make([]resultLine, len(r.lines))
	for i, line := range r.lines {
		must(t, json.Unmarshal([]byte(line), &lines[i]))
	}
	encode := func(value any) string {
		text, err := json.Marshal(value)
		must(t, err)
		return string(text)
	}
	slices.SortStableFunc(lines, func(a, b resultLine) int {
		return cmp.Or(cmp.Compare(a.Input, b.Input), cmp.Compare(encode(a.resultKey), encode(b.resultKey)))
	})
	isUnordered := r.topology == "stream-left-join" || r.topology == "stream-outer-join"
	for _, line := range lines {
		if isUnordered {
			line.Input = 0
		}
		if text := encode(line); r.topology != "sliding" || !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	if isUnordered {
		slices.Sort(texts)
	}
	return texts
}

func TestOnlyJavasKnownDifferencesAreIgnored(t *testing.T) {
	const (
		first    = `{"input":0,"key":"a","value":1,"timestamp":5}`
		update   = `{"input":0,"key":"a","value":2,"timestamp":5}`
		otherKey = `{"input":0,"key":"b","value":1,"timestamp":5}`
		delayed  = `{"input":1,"key":"a","value":1,"timestamp":5}`
	)
	for _, c := range []struct {
		topology string
		a, b     []string
		isEqual  bool
	}{
		{"count", []string{first, otherKey}, []string{otherKey, first}, true},
		{"count", []string{first, update}, []string{update, first}, false},
		{"count", []string{first}, []string{delayed}, false},
		{"count", []string{first}, []string{first, first}, false},
		{"sliding", []string{first}, []string{first, first}, true},
		{"sliding", []string{first}, []string{delayed}, false},
		{"stream-left-join", []string{first, update}, []string{update, delayed}, true},
		{"stream-outer-join", []string{first}, []string{first, delayed}, false},
	} {
		if slices.Equal(topologyRun{c.topology, c.a}.normalize(t), topologyRun{c.topology, c.b}.normalize(t)) != c.isEqual {
			t.Errorf("%s: %s and %s: want equal=%v", c.topology, c.a, c.b, c.isEqual)
		}
	}
}

func readPacked(t *testing.T, path string) string {
	packed, err := os.ReadFile(path)
	must(t, err)
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	text, err := io.ReadAll(reader)
	must(t, err)
	return string(text)
}

func writePacked(t *testing.T, path, text string) {
	var packed bytes.Buffer
	writer, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	must(t, err)
	_, err = io.WriteString(writer, text)
	must(t, cmp.Or(err, writer.Close(), os.WriteFile(path, packed.Bytes(), 0o644)))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
