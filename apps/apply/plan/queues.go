package plan

import (
	"cmp"
	"strconv"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/declare"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// lettersOf returns the dead-letter topic of a queue. One that the file does not name stays.
func (p *planner) lettersOf(q manifest.Queue) string {
	const name = setting.DeadLetterTopic
	return cmp.Or(q.GroupConfig[name].Value, p.state.Groups[q.Name].Own[name], "dlq."+q.Name)
}

// isPause keeps a run from resuming a queue that an operator has paused.
func isPause(name string) bool { return name == protocol.QueuePaused }

// staysUnlessNamed also keeps an unchanged file from removing the rules that a migration has stored
// for a group, and from running a deleted queue's finished jobs again.
func (p *planner) staysUnlessNamed(group string) func(name string) bool {
	own := p.state.Groups[group].Own
	return func(name string) bool {
		return isPause(name) || protocol.IsQueueRule04(name, own[name]) || name == protocol.QueueFinishedTopic
	}
}

func (p *planner) planGroups() {
	for _, g := range p.files.Groups {
		p.groups[g.Name] = true
		p.alterGroup(Change{Kind: Group, Name: g.Name, Place: g.Place, Settings: g.Config},
			wanted{setting.OfGroup, g.Config.Values(), nil, p.staysUnlessNamed(g.Name)})
	}
	for _, q := range p.files.Queues {
		p.groups[q.Name] = true
		if !p.isCopy(q.Name) {
			p.planQueue(q)
		}
	}
}

func (p *planner) alterGroup(c Change, want wanted) {
	has := p.state.Groups[c.Name]
	if has.Err != nil {
		p.Refuse(c.Place, "%s: %v", &c, has.Err)
		return
	}
	change, details := want.diff(has.Settings)
	if len(change) == 0 {
		return
	}
	c.Action = Update
	c.Phase = cmp.Or(c.Phase, AlterGroups)
	c.Details = details
	c.Step = change
	if has.IsShareGroup && c.Kind == Queue {
		c.Risk = groupRisk(has.Settings, change)
	} else if has.IsShareGroup { // its topics are unknown
		c.Loss = groupRisk(has.Settings, change)
	}
	p.add(c)
}

func (p *planner) planQueue(q manifest.Queue) {
	has, named := p.state.Groups[q.Name], q.GroupConfig.Values()
	if q.Paused != nil && (*q.Paused || isTrue(has.Own[protocol.QueuePaused])) {
		named[protocol.QueuePaused] = strconv.FormatBool(*q.Paused)
	}
	want := wanted{setting.OfGroup, named, declare.GroupDefaults(p.lettersOf(q), named), p.staysUnlessNamed(q.Name)}
	before := len(p.Changes)
	if len(has.Own) > 0 || has.IsShareGroup {
		p.alterGroup(Change{Kind: Queue, Name: q.Name, Place: q.Place, Settings: q.GroupConfig}, want)
	}
	_, hasTopic := p.state.Topics[q.Name]
	awaitsWorker := want.all()["share.auto.offset.reset"] != "earliest"
	if hasTopic && declare.IsQueue(has.Own) && (has.IsShareGroup || awaitsWorker) {
		return
	}
	step := NewQueue{Topic: NewTopic{q.Partitions, q.Replicas, q.Config.Values(), q.ReplicasPlace}, Settings: named}
	if len(p.Changes) > before { // a group becomes a queue in one change
		c := p.Changes[before]
		step.First = c.Step.(Overrides)
		c.Phase = CreateQueues
		c.Step = step
		return
	}
	p.add(Change{Action: Create, Kind: Queue, Name: q.Name, Phase: CreateQueues, Place: q.Place,
		Settings: q.GroupConfig, Details: detailsOf(named), Step: step})
}

// pruneGroups removes the settings of a queue last, so that a repeated run still recognizes it.
func (p *planner) pruneGroups() {
	for _, name := range keys(p.state.Groups) {
		g := p.state.Groups[name]
		switch isQueue := declare.IsQueue(g.Own); {
		case p.groups[name]:
		case g.Err != nil:
			if (p.Prune.Covers(Queue, name) || p.Prune.Covers(Group, name)) && !p.Prune.Covers(Topic, name) {
				p.keep(Group, name, g.Err.Error())
			}
		case !isQueue && p.Prune.Covers(Group, name):
			p.alterGroup(Change{Kind: Group, Name: name, Phase: ClearGroups}, wanted{stays: isPause})
		case !isQueue || !p.Prune.Covers(Queue, name):
		case p.topics[name] || matches(p.Prune.excluded, Topic, name):
			p.keep(Queue, name, "its topic stays")
		case p.whyUndeletable(name) != "":
			p.keep(Queue, name, p.whyUndeletable(name))
		case p.owners[name] != "" && !p.Prune.hasExactly(Queue, name):
			p.keep(Queue, name, p.owners[name]+" uses its topic; --scope queue:"+name+" deletes it")
		default:
			p.deleteQueue(name, g)
		}
	}
}

func (p *planner) deleteQueue(name string, g GroupState) {
	if g.IsShareGroup {
		p.add(Change{Action: Delete, Kind: Queue, Name: name, Phase: DeleteQueues})
	}
	if _, exists := p.state.Topics[name]; exists {
		p.deleteTopic(name)
	}
	none := Overrides{}
	for own := range g.Own {
		none[own] = nil
	}
	p.add(Change{Action: Delete, Kind: Group, Name: name, Phase: ClearGroups, Step: none})
}
