package kafka

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// markFinishedJobs precedes the deletion of a group's state in some topics. If the group has
// finished jobs in the topic of its name, its settings get a mark with that topic's ID. Neither
// troupe queue create nor a worker then runs those jobs again without a reset.
func markFinishedJobs(c stage.Context, r *Request, group string, ids []message.TopicID,
	then func(c stage.Context, p message.Problem)) {
	t, settings := r.Image.Topic(group), r.Image.Share(group, r.Layers())
	wantsMark := hasSafeguards(r) || settings.IsQueue()
	if t == nil || !wantsMark || !slices.Contains(ids, t.ID) {
		then(c, message.Problem{})
		return
	}
	calls, backlogs := &shareCalls{r: r}, make([]backlog, len(t.Partitions))
	for i := range backlogs {
		backlogs[i] = backlog{leader: t.Partitions[i].Leader, id: t.PartitionID(int32(i)), end: -1}
		ask := &message.DescribeShare{Partition: backlogs[i].id, Group: group}
		calls.add(c, ask, func(_ stage.Context, answer any, _ message.Problem) {
			backlogs[i].state, _ = answer.(*message.ShareDescribed)
		})
	}
	mark := func(c stage.Context) {
		op := message.ConfigOp{Name: protocol.QueueFinishedTopic, Op: int8(setting.Delete)}
		if slices.ContainsFunc(backlogs, backlog.mayHaveFinished) {
			op = message.ConfigOp{Name: op.Name, Value: new(r.Image.PublicID(t.ID).String())}
		} else if settings.FinishedTopic == "" || slices.ContainsFunc(backlogs, backlog.lacksState) {
			then(c, message.Problem{}) // an earlier try may have deleted the state
			return
		}
		of := message.Resource{Kind: message.ResourceGroup, Name: group}
		ask := &message.AlterConfigs{Resources: []message.AlterResource{{Resource: of, Ops: []message.ConfigOp{op}}}}
		// The mark is the broker's own change, so the audit log does not list it as the client's.
		r.Ask(c, message.ControllerAt(r.Node()), ask, commitTimeout(r), func(c stage.Context, answer any) {
			var p message.Problem
			if _, ok := answer.(*message.Results); !ok { // clients of groups try again after this error
				p.Code = message.CoordinatorNotAvailable
			}
			then(c, p)
		})
	}
	calls.run(c, func(c stage.Context) { readEnds(c, r, backlogs, mark) })
}

// backlog is what is known of a group's jobs in a partition.
type backlog struct {
	id     message.PartitionID
	leader message.NodeID
	// state is nil if the leader has not answered.
	state *message.ShareDescribed
	// end is the high watermark after that answer; -1 if it is unknown.
	end int64
}

func (b backlog) lacksState() bool { return b.state != nil && b.state.Start < 0 }

// mayHaveFinished errs on the safe side: a job that has arrived meanwhile counts as finished.
func (b backlog) mayHaveFinished() bool {
	return !b.lacksState() && (b.state == nil || b.end < 0 || b.state.Lag < b.end)
}

func readEnds(c stage.Context, r *Request, backlogs []backlog, then func(c stage.Context)) {
	all := newFanIn(then)
	for i, b := range backlogs {
		if b.state == nil || b.leader == message.NoNode {
			continue
		}
		all.pending++
		r.Ask(c, message.PartitionAt(b.leader, b.id), &message.ReadHighWatermark{}, atStakeTimeout,
			func(c stage.Context, answer any) {
				if m, ok := answer.(*message.HighWatermarkRead); ok {
					backlogs[i].end = m.Offset
				}
				all.arrived(c)
			})
	}
	all.allAsked(c)
}
