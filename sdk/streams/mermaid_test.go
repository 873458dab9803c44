//go:build integration

package streams_test

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/streams"
)

func TestMermaidShowsPartsStoresAndInternalTopics(t *testing.T) {
	got, err := wordCount().Mermaid("app")
	const want = `flowchart TD
  subgraph p0["part app-by-word-repartition"]
    n4("from")
    n5("count")
    n6("stream")
    n7("to")
    s0[("counts<br>table")]
  end
  subgraph p1["part lines"]
    n0("from")
    n1("flat map values")
    n2("key by")
    n3("to")
  end
  t0[/"app-by-word-repartition"/]:::internal
  t1[/"counts"/]
  t2[/"app-counts-changelog"/]:::internal
  t3[/"lines"/]
  t0 --> n4
  n4 --> n5
  n5 -.- s0
  n5 --> n6
  n6 --> n7
  n7 --> t1
  s0 -.-> t2
  t3 --> n0
  n0 --> n1
  n1 --> n2
  n2 --> n3
  n3 --> t0
  classDef internal stroke-dasharray: 4 4
`
	if got != want || err != nil {
		t.Fatal(got, err)
	}
}

func TestMermaidKeepsNamesAsText(t *testing.T) {
	got, err := counting("end", "page_views", "__bold__", "www.example.com").Mermaid("app")
	for _, label := range []string{`[/"end"/]`, `[/"page_views"/]`, `[/"#95;#95;bold#95;#95;"/]`, `[/"www#46;example.com"/]`} {
		if !strings.Contains(got, label) {
			t.Error(label, " is not in ", got, err)
		}
	}
	if _, err := streams.NewTopology().Mermaid("app"); err == nil {
		t.Error("a topology without steps is no mistake")
	}
}
