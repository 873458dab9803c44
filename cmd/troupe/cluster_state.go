package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// clusterState is the state of a cluster as the commands show it.
type clusterState struct {
	Cluster         string             `json:"cluster"`
	Controller      int32              `json:"controller"` // -1: none
	Term            int64              `json:"term"`
	Nodes           []admin.Node       `json:"nodes"`
	Topics          int                `json:"topics"`
	Partitions      int                `json:"partitions"`
	UnderReplicated int                `json:"under_replicated"`
	Leaderless      int                `json:"without_leader"`
	Moving          int                `json:"moving"`
	Troubled        []admin.Partition  `json:"troubled"`
	Short           []admin.ShortTopic `json:"short"`
	NoMajority      string             `json:"no_majority,omitempty"`
	Level           int16              `json:"feature_level"`
}

// summarize counts the partitions of a cluster. Deleted topics count only among moves and troubles.
func summarize(c *admin.Cluster, short []admin.ShortTopic) *clusterState {
	p := &clusterState{
		Cluster: c.ID, Controller: c.Controller, Term: c.Term, Nodes: c.Nodes, Partitions: len(c.Partitions),
		Troubled: []admin.Partition{}, Short: append([]admin.ShortTopic{}, short...), NoMajority: c.NoMajority, Level: c.Level,
	}
	for i, s := range c.StoredPartitions() {
		if !s.IsDeleted() && (i == 0 || s.Topic != c.Partitions[i-1].Topic) {
			p.Topics++
		}
		if s.Moving() {
			p.Moving++
		}
		if s.UnderReplicated() {
			p.UnderReplicated++
		}
		if s.Leaderless() {
			p.Leaderless++
		}
		if isTroubled(s) {
			p.Troubled = append(p.Troubled, s)
		}
	}
	return p
}

func isTroubled(s admin.Partition) bool { return s.Leaderless() || s.UnderReplicated() }

// shownState returns the node's state as tables show it.
func shownState(m admin.Node) string {
	if m.Probation != "" && m.State == admin.Alive {
		return "probation:" + m.Probation
	}
	if m.Cordoned && m.State == admin.Alive {
		return "drained"
	}
	return string(m.State)
}

const nodeColumns = "NODE ADDRESS RACK STATE ROLE LEADS REPLICAS OUT-OF-SYNC"

// nodeCells returns the values of nodeColumns.
func nodeCells(m admin.Node) []any {
	return []any{m.ID, dash(m.Address), dash(m.Rack), shownState(m), dash(string(m.Role)), m.Leads, m.Replicas, m.OutOfSync}
}

func nodeTable(out io.Writer, members []admin.Node) error {
	return table(out, nodeColumns, func(row func(...any)) {
		for _, m := range members {
			row(nodeCells(m)...)
		}
	})
}

func partitionTable(out io.Writer, list []admin.Partition) error {
	return table(out, "PARTITION LEADER EPOCH REPLICAS IN-SYNC ADDING REMOVING", func(row func(...any)) {
		for i := range list {
			s := &list[i]
			leader := strconv.Itoa(int(s.Leader))
			if s.Leaderless() {
				leader = "none"
			}
			row(s.Name(), leader, s.Epoch, joinInt32s(s.Replicas), joinInt32s(s.ISR), joinInt32s(s.Adding), joinInt32s(s.Removing))
		}
	})
}

// dash returns "-" for an empty string.
func dash(text string) string { return cmp.Or(text, "-") }

// joinInt32s formats numbers as --to takes them.
func joinInt32s(numbers []int32) string { return dash(text.Join(numbers, ",")) }

func shortTable(out io.Writer, list []admin.ShortTopic) error {
	return table(out, "TOPIC REPLICAS FEWER-THAN", func(row func(...any)) {
		for _, s := range list {
			row(s.Topic, s.Replicas, fmt.Sprintf("%s=%d", s.Setting, s.Wanted))
		}
	})
}
