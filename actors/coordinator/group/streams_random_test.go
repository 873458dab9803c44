package group

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/long"
)

// streamThread behaves like a thread of Kafka Streams.
type streamThread struct {
	id, process string
	// instance is empty unless it is a static member.
	instance string
	// epoch is 0 until it has joined.
	epoch int32
	// active, standby and warmup are the tasks that it runs.
	active, standby, warmup []kmsg.TaskIDs
	// next has the tasks that it has received and does not run yet; nil if there are none.
	next *streamsResponse
	// reports is set if its next heartbeat has its tasks.
	reports bool
}

func (c *streamThread) startTasks() {
	if c.next != nil {
		c.active = c.next.ActiveTasks
		c.standby = c.next.StandbyTasks
		c.warmup = c.next.WarmupTasks
		c.next = nil
		c.reports = true
	}
}

// streamsTrial is a group with threads that come and go.
type streamsTrial struct {
	*world
	chance               *rand.Rand
	threads              []*streamThread
	partitions, standbys int
	started              int
	hasStatic            bool
}

// TestStreamsGroupsKeepTheirInvariants runs threads through lost responses, crashes, pauses, new
// partitions, and failovers with compacted or partly written logs. Some seeds have warm-up tasks,
// and some have static members that restart.
func TestStreamsGroupsKeepTheirInvariants(t *testing.T) {
	for seed := range long.Rounds[uint64](t, 200, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			delay := fmt.Sprint(seed % 2 * 3000)
			w := newWorld(t, map[string]string{"group.streams.initial.rebalance.delay.ms": delay,
				"group.streams.num.warmup.replicas": fmt.Sprint(seed % 3)})
			r := &streamsTrial{world: w, chance: rand.New(rand.NewPCG(seed, 1)), hasStatic: seed%4 >= 2}
			r.partitions = 1 + r.chance.IntN(6)
			r.setStreamsTopics(int32(r.partitions))
			r.startThread()
			for range 300 {
				r.step()
				r.checkExclusion()
			}
			r.settle()
		})
	}
}

func (r *streamsTrial) startThread() {
	r.started++
	r.threads = append(r.threads, &streamThread{id: fmt.Sprint("m", r.started), process: fmt.Sprint("p", r.chance.IntN(4))})
	if r.hasStatic && r.chance.IntN(3) > 0 {
		r.threads[len(r.threads)-1].instance = fmt.Sprint("i", r.started)
	}
}

// restart closes a static member, and starts its successor, sometimes without its state.
func (r *streamsTrial) restart(c *streamThread) {
	if resp := r.streamsBeat(staticLeave(c.id, c.instance)); codeOfBeat(resp) != message.OK {
		return // it has not joined yet
	}
	r.started++
	*c = streamThread{id: fmt.Sprint("m", r.started), process: c.process, instance: c.instance}
	if r.chance.IntN(3) == 0 {
		c.process = fmt.Sprint("p", r.chance.IntN(4))
	}
}

func (r *streamsTrial) step() {
	i := r.chance.IntN(len(r.threads))
	c := r.threads[i]
	switch n := r.chance.IntN(100); {
	case n < 45:
		r.heartbeat(c, false)
	case n < 68:
		c.startTasks()
	case n < 76:
		r.heartbeat(c, true)
	case n < 79: // the coordinator fails while it writes
		before := len(r.log)
		r.heartbeat(c, true)
		r.log = r.log[:before+r.chance.IntN(len(r.log)-before+1)]
		r.failOver()
	case n < 82:
		r.checkFailover()
	case n < 87 && len(r.threads) < 8:
		r.startThread()
	case n < 90 && len(r.threads) > 1:
		r.threads = slices.Delete(r.threads, i, i+1)
		if r.chance.IntN(2) == 0 {
			r.streamsBeat(&streamsRequest{Group: "g", MemberID: c.id, MemberEpoch: -1})
		}
	case n == 90 && r.partitions < 10:
		r.partitions++
		r.setStreamsTopics(int32(r.partitions))
	case n == 91:
		r.standbys = r.chance.IntN(3)
		r.apply(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceGroup, Name: "g"}, Key: "streams.num.standby.replicas",
			Value: new(fmt.Sprint(r.standbys))})
	case n == 92: // it has exceeded max.poll.interval.ms
		*c = streamThread{id: c.id, process: c.process, instance: c.instance}
	case n < 96 && c.instance != "":
		r.restart(c)
	default:
		r.pass(time.Duration(r.chance.IntN(12)) * time.Second)
	}
}

func (r *streamsTrial) heartbeat(c *streamThread, isLost bool) {
	q := streamsJoin(c.id, c.process, wordCount())
	if c.epoch > 0 {
		q = following(&streamsResponse{MemberID: c.id, MemberEpoch: c.epoch})
	}
	if c.epoch > 0 && c.reports {
		c.startTasks()
		q.ActiveTasks = append([]kmsg.TaskIDs{}, c.active...)
		q.StandbyTasks = c.standby
		q.WarmupTasks = c.warmup
	}
	q.Version = 1
	if c.instance != "" {
		q.InstanceID = &c.instance
	}
	for _, ids := range c.warmup {
		for _, p := range ids.Partitions {
			end := kmsg.TaskOffset{SubtopologyID: ids.SubtopologyID, Partition: p, Offset: r.chance.Int64N(15_000)}
			q.TaskEndOffsets = append(q.TaskEndOffsets, end)
		}
	}
	resp := r.streamsBeat(q)
	c.reports = isLost
	switch code := message.Code(resp.ErrorCode); {
	case isLost:
	case code == message.UnknownMemberID, code == message.GroupIDNotFound:
		*c = streamThread{id: c.id, process: c.process, instance: c.instance}
	case code != message.OK:
		r.t.Fatalf("%s is refused: %s", c.id, *resp.ErrorMessage)
	default:
		c.epoch = resp.MemberEpoch
		if resp.ActiveTasks != nil {
			c.next = resp
		}
	}
}

func (r *streamsTrial) describe() kmsg.StreamsGroupDescribeResponseGroup {
	return answer[*message.StreamsGroupsDescribed](r.harness, &message.DescribeStreamsGroups{Groups: []string{"g"}}).Groups[0]
}

// checkExclusion checks that no task is active at two members or twice in a process, and that a
// member may commit for what it runs. A thread that the group has removed may not commit at all.
func (r *streamsTrial) checkExclusion() {
	members, taken := r.describe().Members, map[string]string{}
	take := func(what, id string) {
		if other := taken[what]; other != "" {
			r.t.Fatalf("%s and %s have %s", other, id, what)
		}
		taken[what] = id
	}
	for _, c := range r.threads {
		isMember := slices.ContainsFunc(members, func(m kmsg.StreamsGroupDescribeResponseGroupMember) bool { return m.MemberID == c.id })
		if len(c.active) > 0 && c.active[0].SubtopologyID == "0" && isMember != (r.commitAs(c.id, c.epoch, c.active[0].Partitions[0]) == message.OK) {
			r.t.Fatalf("the commit of %s has the wrong result; is it a member: %v", c.id, isMember)
		}
		if !isMember {
			continue
		}
		for _, name := range taskNames(c.active) {
			take(name, c.id)
		}
		for _, name := range taskNames(slices.Concat(c.active, c.standby, c.warmup)) {
			take(name+" in "+c.process, c.id)
		}
	}
}

// checkFailover checks that the log has the whole group, except for a running initial delay and
// the reported offsets.
func (r *streamsTrial) checkFailover() {
	encode := func(d kmsg.StreamsGroupDescribeResponseGroup) []byte {
		for i := range d.Members {
			d.Members[i].TaskEndOffsets = nil
		}
		return (&kmsg.StreamsGroupDescribeResponse{Groups: []kmsg.StreamsGroupDescribeResponseGroup{d}}).AppendTo(nil)
	}
	before := r.describe()
	if r.chance.IntN(2) == 0 {
		r.compact()
	}
	r.failOver()
	if after := r.describe(); before.Epoch == before.AssignmentEpoch && !bytes.Equal(encode(before), encode(after)) {
		r.t.Fatalf("the group was\n%+v\nand is\n%+v", before, after)
	}
}

// settle checks that all tasks run and are balanced once the faults have ended.
func (r *streamsTrial) settle() {
	for range 100 {
		for _, c := range r.threads {
			r.heartbeat(c, false)
			c.startTasks()
			r.checkExclusion()
		}
		r.pass(time.Second)
	}
	var loads []int
	active, standby, processes := 0, 0, map[string]bool{}
	for _, c := range r.threads {
		loads = append(loads, len(taskNames(c.active)))
		active += len(taskNames(c.active))
		standby += len(taskNames(c.standby))
		processes[c.process] = true
	}
	expect(r.t, "the state", r.listed(), "streams Stable")
	expect(r.t, "active tasks", active, 2*r.partitions)
	expect(r.t, "standby tasks", standby, r.partitions*min(r.standbys, len(processes)-1))
	expect(r.t, fmt.Sprint("the balance of ", loads), slices.Max(loads)-slices.Min(loads) <= 1, true)
}
