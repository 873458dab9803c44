package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

// outcome is the result of one job. The file of saved outcomes has a line of JSON for each.
type outcome struct {
	Job     string    `json:"job"`
	Commit  string    `json:"commit"`
	Tree    string    `json:"tree"`
	Ended   time.Time `json:"ended"`
	Passed  bool      `json:"passed"`
	Elapsed float64   `json:"elapsed"`
	CPU     float64   `json:"cpu"`
	Log     string    `json:"log"`
}

// save appends an outcome with one write, so several runs can share the file. The line break comes
// first, in case a crash has cut the last line short.
func (o outcome) save(path string) error {
	line, err := json.Marshal(o)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString("\n" + string(line))
	return errors.Join(err, file.Sync(), file.Close())
}

// readOutcomes returns the saved outcomes by job, the oldest first. It skips incomplete lines.
func readOutcomes(path string) (map[string][]outcome, error) {
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	saved := map[string][]outcome{}
	for line := range bytes.Lines(content) {
		var o outcome
		if json.Unmarshal(line, &o) == nil {
			saved[o.Job] = append(saved[o.Job], o)
		}
	}
	return saved, nil
}

// The states of a job, which sort in the order in which "all" runs them.
const (
	failed = "failed"
	notRun = "not run"
	passed = "passed"
)

// standing is a job's state, with the outcome that decides it.
type standing struct {
	Job   string  `json:"job"`
	State string  `json:"state"`
	Last  outcome `json:"last,omitzero"`
	job   *job
}

// standingOf judges a job by the newest code on which it ran. One failure there outweighs any
// number of passes.
func standingOf(j *job, outcomes []outcome, code lineage) standing {
	s := standing{Job: j.name, State: notRun, job: j}
	for _, tree := range code.trees {
		for _, o := range outcomes {
			if o.Tree != tree {
				continue
			}
			s.Last = o
			if !o.Passed {
				s.State = failed
				return s
			}
		}
		if s.Last.Passed {
			break
		}
	}
	if slices.Contains(code.recent, s.Last.Tree) {
		s.State = passed
	}
	return s
}

// unfinished returns the jobs that lack a pass: the failed ones, and then the oldest.
func unfinished(jobs []*job, saved map[string][]outcome, code lineage) []standing {
	open := []standing{}
	for _, j := range jobs {
		if s := standingOf(j, saved[j.name], code); s.State != passed {
			open = append(open, s)
		}
	}
	slices.SortStableFunc(open, func(a, b standing) int {
		return cmp.Or(cmp.Compare(a.State, b.State), a.Last.Ended.Compare(b.Last.Ended))
	})
	return open
}
