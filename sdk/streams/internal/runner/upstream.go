package runner

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// overdueEntry names the entry of a bookmark that has the time of a store's overdue results.
func overdueEntry(store string) link.Topic { return link.Topic{Name: "overdue " + store} }

// writtenEntry names the entry that has the largest event time that a task has given a repartition.
func writtenEntry(topic string) link.Topic { return link.Topic{Name: "written " + topic} }

// upstream keeps those entries for a task that gates wait for. Its zero value has none.
type upstream struct {
	task *task.Task
	// delaying has the stores that hold results for a gate. sealedOverdue is what the last bookmark
	// has of them.
	delaying      []string
	sealedOverdue []changelogEnd
	// repartitions has the topics that the task writes for a gate, and newest the time of each.
	repartitions []string
	newest       []int64
}

// openUpstream continues the entries of the task's last bookmark.
func (a *activeTask) openUpstream(l *lookout) {
	u := upstream{task: a.task}
	for _, n := range l.steps {
		switch {
		case !slices.Contains(a.part.Nodes, n):
		case n.Delay > 0:
			u.delaying = append(u.delaying, n.Stores[0].Name)
			entry := overdueEntry(n.Stores[0].Name)
			if due, _ := a.committed.mark.end(entry); due >= 0 {
				u.sealedOverdue = append(u.sealedOverdue, endOf(entry, due))
			}
		case n.WritesRepartition():
			topic := n.Topic.In(a.session.plan.App)
			newest, _ := a.committed.mark.end(writtenEntry(topic))
			u.repartitions = append(u.repartitions, topic)
			u.newest = append(u.newest, newest)
		}
	}
	a.upstream = u
}

func (u *upstream) overdue() (entries []changelogEnd) {
	for _, store := range u.delaying {
		if due, ok := u.task.Overdue(u.task.Store(store)); ok {
			entries = append(entries, endOf(overdueEntry(store), due))
		}
	}
	return entries
}

// changed reports whether the gates need a new bookmark although the task has no new output.
func (u *upstream) changed() bool { return !slices.Equal(u.overdue(), u.sealedOverdue) }

// seal returns the entries for a batch with these outputs.
func (u *upstream) seal(outputs []*kgo.Record) []changelogEnd {
	u.sealedOverdue = u.overdue()
	entries := slices.Clone(u.sealedOverdue)
	for i, topic := range u.repartitions {
		for _, r := range outputs {
			if r.Topic == topic {
				u.newest[i] = max(u.newest[i], r.Timestamp.UnixMilli())
			}
		}
		entries = append(entries, endOf(writtenEntry(topic), u.newest[i]))
	}
	return entries
}
