package chaos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/history"
)

// The verdicts on a fault.
const (
	passed     = "ok"
	notReached = "not reached"
	failed     = "failed"
	stalled    = "stuck"
)

// verdict is what a fault has shown. It is part of the output of --json.
type verdict struct {
	Fault   kind   `json:"fault"`
	Verdict string `json:"verdict"`
	// Reason explains a verdict without wrong results.
	Reason     string `json:"reason,omitempty"`
	Lost       wrong  `json:"lost"`
	Doubled    wrong  `json:"doubled"`
	Changed    wrong  `json:"changed"`
	Unexpected wrong  `json:"unexpected"`
	// Record is the input from which the first wrong result seems to come.
	Record string   `json:"record,omitempty"`
	Story  []string `json:"story,omitempty"`
	// Output has the last lines of a service that is stuck.
	Output       []string `json:"output,omitempty"`
	Cause        string   `json:"cause,omitempty"`
	Fix          string   `json:"fix,omitempty"`
	Reruns       int      `json:"reruns"`
	FailedReruns int      `json:"failed_reruns"`
	Repeat       string   `json:"repeat,omitempty"`
	Timeline     string   `json:"timeline,omitempty"`
	Seconds      float64  `json:"seconds"`
}

// wrong is the results that are wrong in one way.
type wrong struct {
	Count int `json:"count"`
	// Results has the first ones, and Expected what each of them should be if it has changed.
	Results  []string `json:"results,omitempty"`
	Expected []string `json:"expected,omitempty"`
}

// A report lists wrongMax results of each sort, and a line of text shows wrongShown.
const (
	wrongMax   = 100
	wrongShown = 3
)

func newWrong(results []string) wrong {
	w := wrong{Count: len(results)}
	for _, result := range results[:min(len(results), wrongMax)] {
		w.Results = append(w.Results, text.Escape(text.Clip(result, history.TextMax)))
	}
	return w
}

func newVerdict(k kind, d *difference) *verdict {
	var got, want []string
	for _, c := range d.changed {
		got, want = append(got, c.got), append(want, c.want)
	}
	v := &verdict{Fault: k, Verdict: failed, Lost: newWrong(d.lost), Doubled: newWrong(d.doubled),
		Changed: newWrong(got), Unexpected: newWrong(d.unexpected)}
	v.Changed.Expected = newWrong(want).Results
	return v
}

func (v *verdict) isFinding() bool { return v.Verdict == failed || v.Verdict == stalled }

// judge returns the verdict on a run that has ended.
func judge(r *run, o outcome) *verdict {
	k := r.fault.kind
	if o.isStuck {
		return &verdict{Fault: k, Verdict: stalled, Reason: o.left}
	}
	d := compare(r.usual.expected, o.results, r.options.atLeastOnce)
	v := &verdict{Fault: k, Verdict: passed}
	if topic := r.deadLetterTopic(len(d.lost)); topic != "" {
		v.Reason = fmt.Sprintf("%s missing, and as many records went to %s", text.Plural(len(d.lost), "result"), topic)
		d.lost = nil
	}
	if !d.isEmpty() {
		return newVerdict(k, &d)
	}
	shots := r.watch.shots
	if !slices.ContainsFunc(shots, func(s *shot) bool { return s.miss == "" }) {
		v.Verdict = notReached
		v.Reason = "no request has triggered it"
		if len(shots) > 0 {
			v.Reason = shots[0].miss
		}
	} else if topic := r.uncomparedTopic(); topic != "" && v.Reason == "" {
		v.Reason = fmt.Sprintf("the write went to %s, which is not compared: add --output %[1]s", topic)
		if r.options.results == "" {
			v.Verdict = notReached
		} else {
			v.Reason = "but " + v.Reason
		}
	}
	return v
}

// summary returns a line for each way in which results are wrong, or one line with the verdict.
func (v *verdict) summary() (lines []string) {
	for _, sort := range []struct {
		name string
		wrong
	}{{"LOST", v.Lost}, {"DOUBLED", v.Doubled}, {"CHANGED", v.Changed}, {"UNEXPECTED", v.Unexpected}} {
		if sort.Count > 0 {
			lines = append(lines, fmt.Sprintf("%s %s: %s", sort.name, text.Count(sort.Count), sort.examples()))
		}
	}
	switch {
	case len(lines) > 0:
		return lines
	case v.Verdict == stalled:
		return []string{"STUCK: " + v.Reason}
	case v.Reason != "":
		return []string{v.Verdict + ": " + v.Reason}
	}
	return []string{v.Verdict}
}

// headline returns the verdict in a word or two.
func (v *verdict) headline() string {
	headline, _, _ := strings.Cut(v.summary()[0], ":")
	return headline
}

func (w *wrong) examples() string {
	const resultMax = 80
	var shown []string
	for i, result := range w.Results[:min(len(w.Results), wrongShown)] {
		shown = append(shown, text.Clip(result, resultMax))
		if w.Expected != nil {
			shown[i] += " instead of " + text.Clip(w.Expected[i], resultMax)
		}
	}
	if w.Count > len(shown) {
		shown = append(shown, "...")
	}
	return strings.Join(shown, ", ")
}

// details returns the lines that follow the summary of a finding.
func (v *verdict) details() (lines []string) {
	if !v.isFinding() {
		return nil
	}
	if v.Record != "" {
		lines = append(lines, "The first one matches the record in "+v.Record+".")
	}
	lines = append(lines, v.Story...)
	if len(v.Output) > 0 {
		lines = append(lines, "Last output:")
	}
	for _, line := range v.Output {
		lines = append(lines, "  "+line)
	}
	lines = append(lines, "Usual cause: "+v.Cause, "Fix: "+v.Fix)
	if v.Reruns > 0 {
		lines = append(lines, fmt.Sprintf("Failed in %d of %s.", v.FailedReruns, text.Plural(v.Reruns, "rerun")))
	}
	if v.Reruns > 0 && v.FailedReruns == 0 {
		lines = append(lines, "The bug is rare, or the results also vary without this fault.")
	}
	return append(lines, "Repeat: "+v.Repeat, "Timeline: "+text.Escape(v.Timeline))
}
