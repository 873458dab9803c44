package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
)

// The gate's budget, in seconds. The rest of its 30 minutes is for idle lanes and second tries.
const (
	budget   = 26 * 60
	rotation = 2 * 60 // the share of jobs that no change has asked for
)

// planGate returns the jobs of the gate with their setups. changes has the files of each recent
// commit, the newest first. The day of the last commit decides whose turn it is, so another
// commit on that day does not rotate a failed job out.
func planGate(jobs []*job, changes [][]string, day string) (plan []*job) {
	var others []*job
	turns, concerns := map[*job]string{}, map[*job]concern{}
	for _, j := range jobs {
		switch j.role {
		case fixed:
			plan = withSetups(plan, j)
		case chosen:
			others = append(others, j)
			turns[j] = fmt.Sprintf("%x", sha256.Sum256([]byte(day+j.name)))
			concerns[j] = concernOf(j, changes)
		}
	}
	slices.SortFunc(others, func(a, b *job) int { return cmp.Compare(turns[a], turns[b]) })
	changed := slices.DeleteFunc(slices.Clone(others), func(j *job) bool { return concerns[j].closeness == 0 })
	slices.SortStableFunc(changed, func(a, b *job) int {
		return cmp.Or(concerns[a].age-concerns[b].age, concerns[b].closeness-concerns[a].closeness)
	})
	return fill(fill(plan, changed, budget-rotation), others, budget)
}

// fill adds each candidate that still fits into the limit, together with its setups.
func fill(plan, candidates []*job, limit float64) []*job {
	for _, j := range candidates {
		if longer := withSetups(plan, j); costOf(longer) <= limit {
			plan = longer
		}
	}
	return plan
}

// costOf estimates a run's seconds. Jobs of several lanes can only run one after the other.
func costOf(jobs []*job) float64 {
	var shared, serial float64
	for _, j := range jobs {
		shared += max(j.usual.elapsed*float64(j.lanes)/lanes, j.usual.cpu/cores)
		if j.lanes > 1 {
			serial += j.usual.elapsed
		}
	}
	return max(shared, serial)
}

// concern describes the newest change that a job watches. age counts the commits since then.
// closeness is the length of the watched path, so a package's own tests precede the wider ones.
type concern struct{ age, closeness int }

func concernOf(j *job, changes [][]string) (c concern) {
	for age, files := range changes {
		for _, folder := range j.watched() {
			if slices.ContainsFunc(files, func(file string) bool { return isWithin(file, folder) }) {
				c = concern{age, max(c.closeness, len(folder))}
			}
		}
		if c.closeness > 0 {
			break
		}
	}
	return c
}
