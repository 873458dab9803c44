package chaos

import "time"

// SetStuckAfter sets the time after which a world that stands still is noticed, and returns the
// previous one.
func SetStuckAfter(d time.Duration) (before time.Duration) {
	before = stuckAfter
	stuckAfter = d
	return before
}

// Events returns what has happened so far, with the times.
func (c *Cluster) Events() []string {
	h := c.report.snapshot()
	var all []string
	for _, q := range h.Requests {
		all = append(all, q.At.String()+" "+q.Client+" "+q.API)
	}
	for _, l := range h.Lines {
		all = append(all, l.At.String()+" "+l.Text)
	}
	return all
}

// Check returns what is wrong with a plan.
func (p *Plan) Check() error { return p.check() }
