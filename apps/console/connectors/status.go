package connectors

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// States of connectors and tasks.
const (
	running = "RUNNING"
	paused  = "PAUSED"
	stopped = "STOPPED"
	failed  = "FAILED"
)

// clip bounds a text of a worker, such as Java's stack trace.
func clip(s string) string { return text.Clip(s, 4000) }

// secretHider returns a function that hides the secrets of settings in a text.
func secretHider(settings, shown map[string]string) func(string) string {
	var pairs []string
	for _, name := range slices.SortedFunc(maps.Keys(settings), func(a, b string) int { return len(settings[b]) - len(settings[a]) }) {
		if settings[name] != shown[name] && len(settings[name]) >= 4 { // shorter ones are in words
			pairs = append(pairs, settings[name], shown[name])
		}
	}
	return strings.NewReplacer(pairs...).Replace
}

// maskErrors removes the errors of tasks for a user with masks, since they can quote any record.
func maskErrors(user *web.User, s *client.Status) {
	if len(user.Masks) == 0 {
		return
	}
	for i := range s.Tasks {
		for _, message := range []*string{&s.Tasks[i].Trace, &s.Tasks[i].LastError} {
			if *message != "" {
				*message = "The error is hidden because it can quote masked data. See the worker's log."
			}
		}
		s.Tasks[i].Details = withoutCauses(s.Tasks[i].Details)
	}
}

// hideSecrets hides those of the settings, also where an error repeats them.
func hideSecrets(c *client.Connector, definitions []client.Definition) {
	shown := client.Hide(c.Info.Config, definitions)
	hide := secretHider(c.Info.Config, shown)
	c.Info.Config = shown
	c.Status.Connector.Trace = hide(withoutFrames(c.Status.Connector.Trace))
	for i := range c.Status.Tasks {
		c.Status.Tasks[i].Trace = hide(withoutFrames(c.Status.Tasks[i].Trace))
	}
}

// withoutFrames returns the messages and causes of Java's stack trace.
func withoutFrames(trace string) string {
	var kept strings.Builder
	for line := range strings.Lines(trace) {
		if !strings.HasPrefix(line, "\tat ") && !strings.HasPrefix(line, "\t... ") {
			kept.WriteString(line)
		}
	}
	return strings.TrimSpace(kept.String())
}

func countTasks(s client.Status, state string) (n int) {
	for _, t := range s.Tasks {
		if t.State == state {
			n++
		}
	}
	return n
}

// stateOf counts a connector as failed if a task is. The worker reports it as running then.
func stateOf(s client.Status) string {
	if countTasks(s, failed) > 0 {
		return failed
	}
	return s.Connector.State
}

func stateBadge(state string) web.Cell {
	switch state {
	case running:
		return web.Badge("Running", web.Good)
	case failed:
		return web.Badge("Failed", web.Bad)
	case paused:
		return web.Badge("Paused", web.Info)
	case stopped:
		return web.Badge("Stopped", web.Neutral)
	case "UNASSIGNED":
		return web.Badge("Unassigned", web.Warning)
	case "RESTARTING":
		return web.Badge("Restarting", web.Warning)
	}
	return web.Badge(text.Clip(state, 40), web.Neutral)
}

func tasksText(s client.Status) string {
	return fmt.Sprintf("%d of %d", countTasks(s, running), len(s.Tasks))
}

func lagCell(s client.Status) web.Cell {
	if s.Lag == nil {
		return web.None()
	}
	return web.Count(*s.Lag)
}

// problem is an error of a connector or a task.
type problem struct {
	// of is like "Task 0".
	of      string
	message string
	// at is zero if it is unknown.
	at     time.Time
	isOver bool
	// isOutage is set while a running task waits for another system.
	isOutage bool
	// isTable is set for synced tables that need an operator.
	isTable bool
	// isLoss is set if the target may differ from the source.
	isLoss bool
}

// problems returns the errors and losses of the connector and its tasks, the present ones first.
func problems(s client.Status) []problem {
	var present, losses, over []problem
	if s.Connector.Trace != "" {
		present = append(present, problem{of: "The connector", message: s.Connector.Trace})
	}
	var synced tablestatus.Syncs
	for _, t := range s.Tasks {
		if t.State == running {
			synced.Add(t.Details)
		}
		p := problem{of: fmt.Sprint("Task ", t.ID), message: cmp.Or(t.Trace, t.LastError), at: t.LastErrorTime,
			isOver: t.State != failed}
		if loss := tablestatus.DescribeLoss(t.Details); loss != "" {
			losses = append(losses, problem{of: p.of, message: loss, isLoss: true})
		}
		if outage := t.Details[tablestatus.Outage]; outage != "" && t.State == running {
			p = problem{of: p.of, message: outage, isOutage: true}
		}
		if p.message != "" && p.isOver {
			over = append(over, p)
		} else if p.message != "" {
			present = append(present, p)
		}
	}
	if trouble := synced.Trouble(); trouble != "" {
		present = append(present, problem{message: trouble, isTable: true})
	}
	slices.SortStableFunc(over, func(a, b problem) int { return b.at.Compare(a.at) })
	return slices.Concat(present, losses, over)
}

// age returns a text such as "5 min ago"; empty if it is unknown.
func (p problem) age() string {
	if p.at.IsZero() {
		return ""
	}
	return text.Duration(max(time.Since(p.at).Round(time.Second), time.Second)) + " ago"
}
