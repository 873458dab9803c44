package groups

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// A share group is reset and deleted by the actions of other groups. These are the differences.

func (g group) isQueue() bool { return g.Type == "share" }

// list returns the link to the page that lists the group.
func (g group) list() web.Link {
	if g.isQueue() {
		return web.Link{Text: "Queues", URL: web.URL("queues")}
	}
	return web.Link{Text: "Groups", URL: web.URL("groups")}
}

// queueResetLead is what the reset of a share group means beside its offsets.
const queueResetLead = " Every record from the new start on is redelivered, even if it was acknowledged. Earlier ones are skipped, " +
	"even if they are delayed or waiting to be dead-lettered. The counters restart at 0."

// queueResetCommands returns one for the partitions of a topic with the same offset.
func queueResetCommands(r *web.Request, name string, resets []admin.Reset) (commands []text.Command) {
	order := func(a, b admin.Reset) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.To, b.To)) }
	for rest := slices.SortedStableFunc(slices.Values(resets), order); len(rest) > 0; {
		first, partitions := rest[0], []int32{}
		for ; len(rest) > 0 && order(first, rest[0]) == 0; rest = rest[1:] {
			partitions = append(partitions, rest[0].Partition)
		}
		commands = append(commands, r.Command("queue reset", []string{name},
			"--topic", first.Topic, "--partition", text.Join(partitions, ","), "--to", strconv.FormatInt(first.To, 10)))
	}
	return commands
}

func planQueueDeletion(r *web.Request, g group) (*web.Change, error) {
	described, err := r.Admin().DescribeQueue(r.Context(), g.Name)
	if err != nil {
		return nil, err
	}
	return &web.Change{Question: "Delete queue " + g.title() + "?", Preview: []web.Block{queue{described}.partitionTable(r)},
		Lead: "Its acknowledgements are lost, even in topics that you cannot see. The records and its settings remain. " +
			"Workers that rejoin start at share.auto.offset.reset, and with earliest they run finished jobs again.",
		Commands: []text.Command{r.Command("queue delete", []string{g.Name})}, Button: "Delete queue", Destroys: true, Back: web.QueueURL(g.Name),
		Basis: g.committed(),
		Do: func(r *web.Request) (web.Done, error) {
			return web.Done{Message: g.title() + " is deleted.", URL: g.list().URL}, r.Admin().DeleteQueue(r.Context(), g.Name)
		}}, nil
}
