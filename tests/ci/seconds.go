package main

import (
	_ "embed"
	"fmt"
	"os"
	"strings"
)

const secondsFile = "tests/ci/seconds.txt"

// jobSecondsMax is how long a job may usually take. A job that was never measured counts as that.
const jobSecondsMax = 180

//go:embed seconds.txt
var secondsText string

func recordedTimes() map[string]times {
	recorded := map[string]times{}
	for line := range strings.Lines(secondsText) {
		var name string
		var t times
		if _, err := fmt.Sscan(line, &t.elapsed, &t.cpu, &name); err == nil {
			recorded[name] = t
		}
	}
	return recorded
}

// isMeasured reports whether the job takes its usual time from secondsFile. Call it before
// setUsualTimes.
func (j *job) isMeasured() bool { return j.role != setup && j.usual == times{} }

func setUsualTimes(jobs []*job) {
	recorded := recordedTimes()
	for _, j := range jobs {
		t, ok := recorded[j.name]
		if !ok {
			t = times{jobSecondsMax, jobSecondsMax}
		}
		if j.isMeasured() {
			j.usual = t
		}
	}
}

// recordTimes writes secondsFile anew, with the last pass of each job.
func recordTimes(jobs []*job, saved map[string][]outcome) error {
	recorded := recordedTimes()
	text := "# Elapsed and CPU seconds of each job, beside others on two cores. .ci/run all --record writes them.\n"
	for _, j := range jobs {
		for _, o := range saved[j.name] {
			if o.Passed {
				recorded[j.name] = times{o.Elapsed, o.CPU}
			}
		}
		if t, ok := recorded[j.name]; ok && j.isMeasured() {
			text += fmt.Sprintf("%4.0f %4.0f  %s\n", t.elapsed, t.cpu, j.name)
		}
	}
	return os.WriteFile(secondsFile, []byte(text), 0o644)
}
