package main

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	dataFile, pageFile = "losses.json", "losses.md"

	// The page has the results between these lines.
	partStart = "<!-- go run ./tests/bench/losses writes this part from losses.json -->\n"
	partEnd   = "<!-- end of that part -->\n"
)

// A result is what one trial has measured.
type result struct {
	// Count is the number of records that were lost, skipped or wrong, out of Of.
	Count int `json:"count"`
	Of    int `json:"of"`
	// Note describes what happened to the other records, unless they were simply delivered.
	Note string `json:"note,omitempty"`
	// Error is the reason why the trial could not be run.
	Error string `json:"error,omitempty"`
}

// wasRun is false after an error, and for the zero result of a trial that nobody has started.
func (r result) wasRun() bool { return r.Of > 0 }

func (r result) text(w way) string {
	if !r.wasRun() {
		return "not run"
	}
	text := fmt.Sprintf(w.count, r.Count, r.Of)
	if r.Note != "" {
		text += "; " + r.Note
	}
	return text
}

// A report has the versions of brokers and clients by their names, and the results by cellName.
type report struct {
	Versions map[string]string `json:"versions"`
	Results  map[string]result `json:"results"`
}

func newReport() report { return report{map[string]string{}, map[string]result{}} }

func cellName(w way, c client, broker string) string { return w.name + " " + c.name + " " + broker }

func (r report) failures() (count int) {
	for _, result := range r.Results {
		if !result.wasRun() {
			count++
		}
	}
	return count
}

// losingWays counts the ways in which any client loses on a broker. A way with a trial that was not
// run is open instead, unless another client has lost already.
func (r report) losingWays(broker string) (losing, open int) {
	for _, w := range ways {
		loses := func(c client) bool { return r.Results[cellName(w, c, broker)].Count > 0 }
		isOpen := func(c client) bool { return !r.Results[cellName(w, c, broker)].wasRun() }
		if slices.ContainsFunc(w.clients, loses) {
			losing++
		} else if slices.ContainsFunc(w.clients, isOpen) {
			open++
		}
	}
	return losing, open
}

func (r report) summary() string {
	onKafka, openOnKafka := r.losingWays(kafka)
	onTroupe, openOnTroupe := r.losingWays(troupe)
	if openOnKafka+openOnTroupe > 0 {
		return fmt.Sprintf("There are no counts, since %d ways were not run on Kafka and %d on Troupe.",
			openOnKafka, openOnTroupe)
	}
	return fmt.Sprintf("Of these %d ways, default clients lose records or get wrong ones in %d on Kafka and in %d on Troupe.",
		len(ways), onKafka, onTroupe)
}

// rows returns a way's rows of the table. Clients with the same results share a row.
func (r report) rows(w way) (text string) {
	cell := func(c client, broker string) string {
		result := r.Results[cellName(w, c, broker)]
		if result.Count > 0 {
			return "**" + result.text(w) + "**"
		}
		return result.text(w)
	}
	var order []string
	titles := map[string][]string{}
	for _, c := range w.clients {
		cells := cell(c, kafka) + " | " + cell(c, troupe)
		if titles[cells] == nil {
			order = append(order, cells)
		}
		titles[cells] = append(titles[cells], c.title)
	}
	first := fmt.Sprintf("%s (`%s`) ", w.title, w.name)
	for _, cells := range order {
		text += fmt.Sprintf("| %s| %s | %s |\n", first, strings.Join(titles[cells], ", "), cells)
		first = ""
	}
	return text
}

// part returns the text that the command writes into the page.
func (r report) part() string {
	var text strings.Builder
	fmt.Fprintf(&text, "**%s**\n\n| Way | Clients | Kafka %s | Troupe %s |\n|---|---|---|---|\n",
		r.summary(), r.Versions[kafka], r.Versions[troupe])
	for _, w := range ways {
		text.WriteString(r.rows(w))
	}
	var versions []string
	for _, c := range allClients {
		versions = append(versions, c.title+" "+r.Versions[c.name])
	}
	fmt.Fprintf(&text, "\nThe clients are %s.\n", strings.Join(versions, ", "))
	return text.String()
}

func readReport(docs string) (report, error) {
	r := newReport()
	content, err := os.ReadFile(filepath.Join(docs, dataFile))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &r)
	}
	return r, err
}

// updatePage merges new results into the data file, and writes the page from all results.
func updatePage(docs string, measured report) (report, error) {
	all, err := readReport(docs)
	if err != nil {
		return all, err
	}
	maps.Copy(all.Versions, measured.Versions)
	maps.Copy(all.Results, measured.Results)
	data, err := json.Marshal(all, json.Deterministic(true), jsontext.WithIndent(" "))
	if err == nil {
		err = os.WriteFile(filepath.Join(docs, dataFile), append(data, '\n'), 0o644)
	}
	if err != nil {
		return all, err
	}
	page, err := os.ReadFile(filepath.Join(docs, pageFile))
	if err != nil {
		return all, err
	}
	before, rest, _ := strings.Cut(string(page), partStart)
	_, after, found := strings.Cut(rest, partEnd)
	if !found {
		return all, fmt.Errorf("%s needs the lines %q and %q", pageFile, partStart, partEnd)
	}
	page = []byte(before + partStart + "\n" + all.part() + "\n" + partEnd + after)
	return all, os.WriteFile(filepath.Join(docs, pageFile), page, 0o644)
}
