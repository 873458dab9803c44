package runner

import (
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk/streams/internal/assign"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
)

// protocolVersion is that of report and assignment. They are JSON in the user data of the consumer
// protocol, so later versions can add fields.
const protocolVersion = 1

// report is a member's metadata. It describes the tasks, so that any member can assign them.
type report struct {
	Version int    `json:"version"`
	Layout  string `json:"layout"`
	// Began is when the session began. Only the members with the newest one's layout get tasks,
	// because tasks of different layouts can have the same partitions.
	Began   int64  `json:"began"`
	Session string `json:"session"`
	// Copy is the ID of the copy, and Peers are those of its last assignment.
	Copy  string   `json:"copy"`
	Peers []string `json:"peers"`
	// Joins makes each report differ. A coordinator does not rebalance for an equal one.
	Joins      int           `json:"joins"`
	Address    string        `json:"address,omitempty"`
	Parts      []partReport  `json:"parts"`
	Holds      []assign.Hold `json:"holds"`
	Warmup     []int         `json:"warmup"`
	Generation int32         `json:"generation"`
	Standbys   int           `json:"standbys"`
	// Sorts is true if the layout has a sorted input. A copy of 0.7.0 reads it.
	Sorts bool `json:"sorts,omitempty"`
}

type partReport struct {
	Tasks    int32 `json:"tasks"`
	Stateful bool  `json:"stateful"`
	// Inputs has the number of partitions of each topic.
	Inputs map[string]int32 `json:"inputs"`
}

// assignment is what the leader sends a member. Tasks are indexes into the layout's list.
type assignment struct {
	Layout  string `json:"layout"`
	Session string `json:"session"`
	assign.Share
	// Peers are the IDs of some other copies. The next leader learns from them which have left.
	Peers []string `json:"peers"`
	// Hosts has the active tasks of each address.
	Hosts map[string][]int `json:"hosts,omitempty"`
}

// balancer implements kgo.GroupBalancer.
type balancer struct{ m *membership }

func (balancer) ProtocolName() string { return "troupe-streams" }

// IsCooperative returns false, since the client has no partitions to keep. Tasks go on during a
// rebalance.
func (balancer) IsCooperative() bool { return false }

func (b balancer) JoinGroupMetadata(topics []string, _ map[string][]int32, _ int32) []byte {
	s, r := b.m.session, b.m.report()
	r.Standbys = s.config.Standbys
	for _, part := range s.plan.Parts {
		r.Sorts = r.Sorts || slices.ContainsFunc(part.Inputs, func(in *graph.Input) bool { return in.Sorted })
		r.Parts = append(r.Parts, s.layout.reportPart(part))
	}
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Topics = topics
	metadata.UserData, _ = json.Marshal(r) // its types cannot fail
	return metadata.AppendTo(nil)
}

func (l *layout) reportPart(part *graph.Part) partReport {
	r := partReport{Tasks: l.partitions[part], Stateful: len(part.Stores) > 0, Inputs: map[string]int32{}}
	for _, in := range part.Inputs {
		r.Inputs[in.Topic] = l.topics[in.Topic].Partitions
	}
	return r
}

// ParseSyncAssignment returns no partitions, because the tasks read them. An assignment that cannot
// be read has no tasks.
func (b balancer) ParseSyncAssignment(encoded []byte) (map[string][]int32, error) {
	var outer kmsg.ConsumerMemberAssignment
	var a assignment
	if outer.ReadFrom(encoded) != nil || json.Unmarshal(outer.UserData, &a) != nil {
		a = assignment{}
	}
	b.m.accept(a)
	return nil, nil
}

func (b balancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	var r round
	for _, m := range members {
		r.ids = append(r.ids, m.MemberID)
		r.reports = append(r.reports, parseReport(m.ProtocolMetadata))
	}
	b.m.abortTransactionsOf(r.departed())
	return r, nil, nil
}

// parseReport returns an empty report if a member's metadata has no valid one.
func parseReport(encoded []byte) (r report) {
	var metadata kmsg.ConsumerMemberMetadata
	if metadata.ReadFrom(encoded) != nil || json.Unmarshal(metadata.UserData, &r) != nil || !r.isValid() {
		return report{}
	}
	return r
}

func (r *report) isValid() bool {
	tasks := 0
	for _, part := range r.Parts {
		tasks += max(int(part.Tasks), 0)
	}
	return tasks == len(r.Holds) && tasks > 0
}

// round is one assignment of the group's leader.
type round struct {
	ids     []string
	reports []report
}

// peersOf returns the IDs of the copies that follow a member.
func (r round) peersOf(member int) (peers []string) {
	const peersMax = 2
	for i := range min(peersMax, len(r.reports)-1) {
		peers = append(peers, r.reports[(member+1+i)%len(r.reports)].Copy)
	}
	return peers
}

// departed returns the IDs of copies that were in the group, and are not any more.
func (r round) departed() (copies []string) {
	for _, reported := range r.reports {
		for _, peer := range reported.Peers {
			if peer != "" && !slices.Contains(copies, peer) && !slices.ContainsFunc(r.reports, func(o report) bool { return o.Copy == peer }) {
				copies = append(copies, peer)
			}
		}
	}
	return copies
}

func (r round) Balance(map[string]int32) kgo.IntoSyncAssignment { return r }

func (r round) IntoSyncAssignment() (all []kmsg.SyncGroupRequestGroupAssignment) {
	newest := slices.MaxFunc(r.reports, func(a, b report) int { return int(min(max(a.Began-b.Began, -1), 1)) })
	var tasks []assign.Task
	var partitions []int32
	for i, part := range newest.Parts {
		for partition := range part.Tasks {
			tasks = append(tasks, assign.Task{Part: i, Stateful: part.Stateful})
			partitions = append(partitions, partition)
		}
	}
	shares := r.shares(newest, tasks)
	hosts := map[string][]int{}
	for i, reported := range r.reports {
		if reported.Address != "" {
			hosts[reported.Address] = append(hosts[reported.Address], shares[i].Active...)
		}
	}
	for i, id := range r.ids {
		byTopic := map[string][]int32{}
		for _, t := range shares[i].Active {
			for topic, count := range newest.Parts[tasks[t].Part].Inputs {
				if partitions[t] < count {
					byTopic[topic] = append(byTopic[topic], partitions[t])
				}
			}
		}
		outer := kmsg.NewConsumerMemberAssignment() // its partitions are for tools that show a group
		for topic, numbers := range byTopic {
			outer.Topics = append(outer.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: numbers})
		}
		a := assignment{newest.Layout, r.reports[i].Session, shares[i], r.peersOf(i), hosts}
		outer.UserData, _ = json.Marshal(a) // its types cannot fail
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: id, MemberAssignment: outer.AppendTo(nil)})
	}
	return all
}

// shares returns the share of each member. It is empty for those with another layout.
func (r round) shares(newest report, tasks []assign.Task) []assign.Share {
	var members []assign.Member
	var places []int
	for i, reported := range r.reports {
		if reported.Layout == newest.Layout && len(reported.Holds) == len(tasks) {
			members = append(members, assign.Member{Holds: reported.Holds, Warmup: reported.Warmup, Generation: reported.Generation})
			places = append(places, i)
		}
	}
	shares := make([]assign.Share, len(r.reports))
	for i, share := range assign.Assign(tasks, members, min(newest.Standbys, len(members))) {
		shares[places[i]] = share
	}
	return shares
}
