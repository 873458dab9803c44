package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const docs = "../../../docs/measurements"

func TestThePageShowsACompleteRun(t *testing.T) {
	r, err := readReport(docs)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range ways {
		for _, c := range w.clients {
			for _, broker := range []string{kafka, troupe} {
				if name := cellName(w, c, broker); !r.Results[name].wasRun() {
					t.Errorf("%s was not run: %s", name, r.Results[name].Error)
				}
			}
		}
	}
	page, err := os.ReadFile(filepath.Join(docs, pageFile))
	if err != nil || !strings.Contains(string(page), r.part()) {
		t.Errorf("%s does not show %s (%v): go run ./tests/bench/losses", pageFile, dataFile, err)
	}
}

// column returns the same result for every trial on a broker.
func column(broker string, each result) report {
	r := newReport()
	for _, w := range ways {
		for _, c := range w.clients {
			r.Results[cellName(w, c, broker)] = each
		}
	}
	return r
}

func TestARunReplacesOnlyItsCells(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, pageFile), []byte(partStart+partEnd), 0o644); err != nil {
		t.Fatal(err)
	}
	single := func(r result) report {
		return report{Results: map[string]result{cellName(ways[0], sarama, troupe): r}}
	}
	for _, step := range []struct {
		measured report
		want     string
	}{
		{column(kafka, result{Count: 3, Of: 10}), "There are no counts"},
		{column(troupe, result{Of: 10}), "| **loses 3 of 10** | loses 0 of 10 |"},
		{single(result{Count: 1, Of: 10}), "| | Sarama | **loses 3 of 10** | **loses 1 of 10** |"},
		{newReport(), "and in 1 on Troupe"},
		{single(result{Error: "no leader"}), "0 ways were not run on Kafka and 1 on Troupe"},
	} {
		if _, err := updatePage(dir, step.measured); err != nil {
			t.Fatal(err)
		}
		if page, _ := os.ReadFile(filepath.Join(dir, pageFile)); !strings.Contains(string(page), step.want) {
			t.Fatalf("the page lacks %q:\n%s", step.want, page)
		}
	}
}
