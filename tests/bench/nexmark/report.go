//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"text/tabwriter"

	"github.com/troupe-broker/troupe/tests/peers/warm"
)

// report has all that a run has found.
type report struct {
	Options options `json:"options"`
	Machine machine `json:"machine"`
	Seconds float64 `json:"seconds"`
	Rows    []row   `json:"rows"`
}

type machine struct {
	Cores int `json:"cores"`
	// Load is the load average of the minute before the run.
	Load float64 `json:"load"`
}

func describeMachine() machine {
	m := machine{Cores: runtime.NumCPU()}
	text, _ := os.ReadFile("/proc/loadavg")
	_, _ = fmt.Sscan(string(text), &m.Load) // it stays 0 without the file
	return m
}

// row has the figures of a query for each side.
type row struct {
	Name  string              `json:"name"`
	Sides map[string]*figures `json:"sides"`
}

// figures are those of one query on one side.
type figures struct {
	Events          int64   `json:"events"`
	MemoryMiB       float64 `json:"memory_setting_mib"`
	CPUPerMillion   float64 `json:"cpu_s_per_million"`
	PeakMiB         float64 `json:"peak_rss_mib"`
	EventsPerSecond float64 `json:"events_per_s"`
	Results         digest  `json:"results"`

	WarmUp warm.Result `json:"warm_up,omitzero"`

	KillSeconds         float64 `json:"kill_to_output_s,omitzero"`
	RestoreMiBPerSecond float64 `json:"restore_mib_per_s,omitzero"`
	RestorePeakMiB      float64 `json:"restore_peak_rss_mib,omitzero"`
}

// measure is a line of the table for each row that has its figure.
type measure struct {
	what      string
	decimals  int
	largeOnly bool
	of        func(*figures) float64
}

var measures = []measure{
	{"CPU s for a million events", 2, false, func(f *figures) float64 { return f.CPUPerMillion }},
	{"peak RSS, MiB", 0, false, func(f *figures) float64 { return f.PeakMiB }},
	{"events/s", 0, false, func(f *figures) float64 { return f.EventsPerSecond }},
	{"peak RSS / memory setting", 2, true, func(f *figures) float64 { return f.PeakMiB / f.MemoryMiB }},
	{"SIGKILL to new output, s", 2, true, func(f *figures) float64 { return f.KillSeconds }},
	{"restoring, MiB/s", 0, true, func(f *figures) float64 { return f.RestoreMiBPerSecond }},
	{"peak RSS while restoring, MiB", 0, true, func(f *figures) float64 { return f.RestorePeakMiB }},
}

// print writes the report, unless it has no rows.
func (r *report) print(to io.Writer) error {
	o := r.Options
	if len(r.Rows) == 0 {
		return nil
	}
	if o.json {
		return json.NewEncoder(to).Encode(r)
	}
	fmt.Fprintf(to, "%d events, memory %d MiB, large state %d MiB, %d partitions, compression %s, commits every %v\n", o.Events, o.MemoryMiB,
		o.StateMiB, o.Partitions, o.Compression, o.Commit)
	fmt.Fprintf(to, "%d cores, load %.1f before the run, %.0f s in all\n\n", r.Machine.Cores, r.Machine.Load, r.Seconds)
	table := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "what\trow\tGo\tJava\tGo/Java")
	for _, m := range measures {
		for _, found := range r.Rows {
			if cells := m.cells(found); cells != nil {
				fmt.Fprintln(table, strings.Join(cells, "\t"))
			}
		}
	}
	for _, found := range r.Rows {
		if java := found.Sides[javaSide]; java != nil && !java.WarmUp.Levelled {
			fmt.Fprintf(table, "Java's %s %v\n", found.Name, java.WarmUp)
		}
	}
	return table.Flush()
}

// cells returns the line for a row, or nil.
func (m measure) cells(r row) []string {
	cells := []string{m.what, r.Name, "-", "-", "-"}
	var values [2]float64
	for i, side := range []string{goSide, javaSide} {
		if f := r.Sides[side]; f != nil {
			values[i] = m.of(f)
			cells[2+i] = fmt.Sprintf("%.*f", m.decimals, values[i])
		}
	}
	if values[1] > 0 && values[0] > 0 {
		cells[4] = fmt.Sprintf("%.2f", values[0]/values[1])
	}
	if values == [2]float64{} || m.largeOnly && r.Name != largeRow {
		return nil
	}
	return cells
}
