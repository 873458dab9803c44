package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// group describes a group of either protocol. Epochs are -1 in the classic one.
type group struct {
	name, state, assignor string
	epoch, targetEpoch    int32
	members               []member
}

type member struct {
	id, instance, host, clientID string
	epoch                        int32
	assigned, target             []topicPartition
	// upgraded is "true" or "false" in a group of the consumer protocol, which can have both kinds.
	upgraded string
}

// describeGroup tries the consumer protocol and then the classic one, as Java does.
func (c *cluster) describeGroup(name string) (*group, error) {
	hasProtocol, err := c.supports(kmsg.ConsumerGroupDescribe)
	if err != nil {
		return nil, err
	}
	var notFound error
	if hasProtocol {
		g, err := c.describeConsumerGroup(name)
		if errors.Is(err, kerr.GroupIDNotFound) {
			notFound = err
		} else if !errors.Is(err, kerr.UnsupportedVersion) {
			return g, err
		}
	}
	g, err := c.describeClassicGroup(name)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, cmp.Or(notFound, err)
	}
	return g, err
}

func (c *cluster) describeConsumerGroup(name string) (*group, error) {
	request := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{name}}
	r, err := send(c, "describeConsumerGroups", request, func(r *kmsg.ConsumerGroupDescribeResponse) error {
		if len(r.Groups) != 1 {
			return kerr.UnknownServerError
		}
		return responseError(r.Groups[0].ErrorCode, r.Groups[0].ErrorMessage)
	})
	if err != nil {
		return nil, err
	}
	partitions := func(a kmsg.Assignment) (all []topicPartition) {
		for _, t := range a.TopicPartitions {
			all = appendPartitions(all, t.Topic, t.Partitions)
		}
		return all
	}
	found := r.Groups[0]
	g := &group{name: name, state: knownName(groupStates, found.State), assignor: found.AssignorName,
		epoch: found.Epoch, targetEpoch: found.AssignmentEpoch}
	for _, m := range found.Members {
		g.members = append(g.members, member{
			id: m.MemberID, instance: *cmp.Or(m.InstanceID, new("")), host: m.ClientHost, clientID: m.ClientID,
			epoch:    m.MemberEpoch,
			assigned: partitions(m.Assignment), target: partitions(m.TargetAssignment),
			upgraded: map[int8]string{0: "false", 1: "true"}[m.MemberType],
		})
	}
	return g, nil
}

func (c *cluster) describeClassicGroup(name string) (*group, error) {
	r, err := send(c, "describeConsumerGroups", &kmsg.DescribeGroupsRequest{Groups: []string{name}},
		func(r *kmsg.DescribeGroupsResponse) error {
			if len(r.Groups) != 1 {
				return kerr.UnknownServerError
			}
			return responseError(r.Groups[0].ErrorCode, r.Groups[0].ErrorMessage)
		})
	if err != nil {
		return nil, err
	}
	found := r.Groups[0]
	if found.ProtocolType != "" && found.ProtocolType != "consumer" {
		return nil, &exception{class: "java.lang.IllegalArgumentException",
			message: fmt.Sprintf("GroupId %s is not a consumer group (%s).", name, found.ProtocolType)}
	}
	g := &group{name: name, state: knownName(groupStates, found.State), assignor: found.Protocol, epoch: -1,
		targetEpoch: -1}
	for _, m := range found.Members {
		var assignment kmsg.ConsumerMemberAssignment
		if err := assignment.ReadFrom(m.MemberAssignment); err != nil && len(m.MemberAssignment) > 0 {
			return nil, fmt.Errorf("the assignment of %s cannot be read: %w", m.MemberID, err)
		}
		described := member{id: m.MemberID, instance: *cmp.Or(m.InstanceID, new("")), host: m.ClientHost,
			clientID: m.ClientID, epoch: -1}
		for _, t := range assignment.Topics {
			described.assigned = appendPartitions(described.assigned, t.Topic, t.Partitions)
		}
		g.members = append(g.members, described)
	}
	return g, nil
}

func appendPartitions(all []topicPartition, topic string, partitions []int32) []topicPartition {
	for _, p := range partitions {
		all = append(all, topicPartition{topic, p})
	}
	return all
}

// committed returns the offsets of a group.
func (c *cluster) committed(group string) (map[topicPartition]kadm.Offset, error) {
	all := map[topicPartition]kadm.Offset{}
	err := c.retry("listConsumerGroupOffsets", func(ctx context.Context) error {
		found, err := offsets.Committed(ctx, kadm.NewClient(c.client), group)
		found.Each(func(o kadm.OffsetResponse) {
			if o.Err == nil && o.At >= 0 {
				all[topicPartition{o.Topic, o.Partition}] = o.Offset
			}
		})
		return err
	})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return all, nil
	}
	return all, err
}

func describeGroups(v *invocation, c *cluster) error {
	names, err := chosenGroups(v, c)
	if err != nil {
		return err
	}
	groups := map[string]*group{}
	for _, name := range hashOrder(names, defaultCapacity, stringHash) {
		groups[name], err = c.describeGroup(name)
		if err != nil {
			return rethrown(err, 1)
		}
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		var t *table
		switch {
		case v.has("members"):
			t = membersTable(g, v.has("verbose"))
		case v.has("state"):
			t, err = stateTable(c, g, v.has("verbose"))
		default:
			t, err = offsetsTable(c, g, v.has("verbose"))
		}
		if err != nil {
			return rethrown(err, 2)
		}
		switch g.state {
		case "Dead":
			fmt.Fprintf(&text, "\nError: Consumer group '%s' does not exist.\n", name)
			continue
		case "Empty":
			v.warnf("\nConsumer group '%s' has no active members.", name)
		case "Stable":
		default:
			v.warnf("\nWarning: Consumer group '%s' is rebalancing.", name)
		}
		if len(t.rows) > 0 || v.has("members") {
			fmt.Fprintf(&text, "\n%s\n", t)
		}
	}
	v.printf("%s", &text)
	return nil
}

// offsetsTable has the partitions of the members, the busiest member first, and then the others.
func offsetsTable(c *cluster, g *group, verbose bool) (*table, error) {
	commits, err := c.committed(g.name)
	if err != nil {
		return nil, err
	}
	owners := slices.SortedStableFunc(slices.Values(g.members),
		func(a, b member) int { return len(b.assigned) - len(a.assigned) })
	var all []topicPartition
	unassigned := maps.Clone(commits)
	for _, m := range owners {
		all = append(all, m.assigned...)
		for _, p := range m.assigned {
			delete(unassigned, p)
		}
	}
	nobody := member{id: missing, host: missing, clientID: missing, assigned: sortedPartitions(unassigned)}
	all = append(all, nobody.assigned...)
	hasLeader, err := c.leaders(topicsOf(all))
	if err != nil {
		return nil, err
	}
	ends, err := c.listOffsets(slices.DeleteFunc(all, func(p topicPartition) bool { return !hasLeader[p] }), latest,
		false)
	if err != nil {
		return nil, err
	}
	t := &table{columns: []column{{"GROUP", 15, true}, {"TOPIC", 15, true}, {"PARTITION", 10, false}}}
	t.columnIf(verbose, column{"LEADER-EPOCH", 15, false})
	t.columns = append(t.columns, column{"CURRENT-OFFSET", 15, false}, column{"LOG-END-OFFSET", 15, false},
		column{"LAG", 15, false},
		column{"CONSUMER-ID", 15, true}, column{"HOST", 15, true}, column{"CLIENT-ID", 0, false})
	for _, m := range append(owners, nobody) {
		for _, p := range slices.SortedFunc(slices.Values(m.assigned), comparePartitions) {
			r := row{"GROUP": g.name, "TOPIC": p.topic, "PARTITION": numberCell(p.partition), "LEADER-EPOCH": missing,
				"CURRENT-OFFSET": missing,
				"LOG-END-OFFSET": missing, "LAG": missing, "CONSUMER-ID": m.id, "HOST": m.host, "CLIENT-ID": m.clientID}
			commit, hasCommit := commits[p]
			if hasCommit {
				r["LEADER-EPOCH"] = numberCell(commit.LeaderEpoch)
				r["CURRENT-OFFSET"] = numberCell(commit.At)
			}
			if end, ok := ends[p]; ok {
				r["LOG-END-OFFSET"] = numberCell(end)
				if hasCommit {
					r["LAG"] = strconv.FormatInt(end-commit.At, 10)
				}
			}
			t.add(r)
		}
	}
	return t, nil
}

func membersTable(g *group, verbose bool) *table {
	some := func(test func(member) bool) bool { return slices.ContainsFunc(g.members, test) }
	t := &table{columns: []column{{"GROUP", 15, true}, {"CONSUMER-ID", 15, true}}}
	t.columnIf(some(func(m member) bool { return m.instance != "" }), column{"GROUP-INSTANCE-ID", 17, true})
	t.columns = append(t.columns, column{"HOST", 15, true}, column{"CLIENT-ID", 15, true},
		column{"#PARTITIONS", 15, false})
	t.columnIf(!verbose, column{}) // the lines end with one more space
	t.columnIf(verbose, column{"CURRENT-EPOCH", 15, false}, column{"CURRENT-ASSIGNMENT", 20, true},
		column{"TARGET-EPOCH", 15, false}, column{"TARGET-ASSIGNMENT", 20, true})
	isMixed := some(func(m member) bool { return m.upgraded == "true" }) &&
		some(func(m member) bool { return m.upgraded == "false" })
	t.columnIf(verbose && isMixed, column{"UPGRADED", 0, false})
	for _, m := range g.members {
		t.add(row{"GROUP": g.name, "CONSUMER-ID": m.id, "GROUP-INSTANCE-ID": m.instance, "HOST": m.host,
			"CLIENT-ID":   m.clientID,
			"#PARTITIONS": numberCell(len(m.assigned)), "CURRENT-EPOCH": numberCell(m.epoch),
			"CURRENT-ASSIGNMENT": assignmentCell(m.assigned),
			"TARGET-EPOCH":       numberCell(g.targetEpoch), "TARGET-ASSIGNMENT": assignmentCell(m.target),
			"UPGRADED": cmp.Or(m.upgraded, missing)})
	}
	return t
}

// assignmentCell has the form "a:0,1;b:0".
func assignmentCell(partitions []topicPartition) string {
	numbers := map[string][]int32{}
	for _, p := range partitions {
		numbers[p.topic] = append(numbers[p.topic], p.partition)
	}
	var topics []string
	for topic, of := range numbers {
		slices.Sort(of)
		topics = append(topics, topic+":"+joinNumbers(of))
	}
	slices.Sort(topics)
	return cmp.Or(strings.Join(topics, ";"), missing)
}

func stateTable(c *cluster, g *group, verbose bool) (*table, error) {
	request := &kmsg.FindCoordinatorRequest{CoordinatorKey: g.name, CoordinatorKeys: []string{g.name}}
	r, err := send(c, "findCoordinator", request, func(r *kmsg.FindCoordinatorResponse) error {
		if len(r.Coordinators) != 1 {
			return cmp.Or[error](responseError(r.ErrorCode, r.ErrorMessage), kerr.UnknownServerError)
		}
		return responseError(r.Coordinators[0].ErrorCode, r.Coordinators[0].ErrorMessage)
	})
	if err != nil {
		return nil, err
	}
	at := r.Coordinators[0]
	t := &table{columns: []column{{"GROUP", 15, true}, {"COORDINATOR (ID)", 25, true},
		{"ASSIGNMENT-STRATEGY", 20, false}, {"STATE", 20, false}}}
	t.columnIf(verbose, column{"GROUP-EPOCH", 15, false}, column{"TARGET-ASSIGNMENT-EPOCH", 25, false})
	t.columns = append(t.columns, column{"#MEMBERS", 0, false})
	t.add(row{"GROUP": g.name, "COORDINATOR (ID)": fmt.Sprintf("%s:%d  (%d)", at.Host, at.Port, at.NodeID),
		"ASSIGNMENT-STRATEGY": cmp.Or(g.assignor, missing), "STATE": g.state, "GROUP-EPOCH": numberCell(g.epoch),
		"TARGET-ASSIGNMENT-EPOCH": numberCell(g.targetEpoch), "#MEMBERS": numberCell(len(g.members))})
	return t, nil
}
