package kafkatools

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	groupActions = "list describe delete reset-offsets delete-offsets"
	resetTargets = "to-earliest to-latest to-current to-offset shift-by to-datetime by-duration from-file"
)

var groupsTool = tool{
	name: "kafka-consumer-groups",
	help: `List, describe or delete consumer groups, or reset their offsets.

  kafka-consumer-groups --bootstrap-server localhost:9092 --describe --group billing

  --bootstrap-server HOST:PORT   the broker; required
  --command-config FILE          client properties, such as a login
  --timeout MS                   how long each request may take
  --group NAME | --all-groups    --group can be repeated
  --list             [--state [STATES]] [--type [TYPES]]
  --describe         [--offsets | --members | --state] [--verbose]
  --delete
  --delete-offsets   --topic NAME[:0,1]...
  --reset-offsets    --topic NAME[:0,1]... | --all-topics
                     --to-earliest | --to-latest | --to-current | --to-offset N | --shift-by N |
                     --to-datetime 2030-01-31T12:00:00.000 | --by-duration PT1H | --from-file CSV
                     [--execute | --dry-run] [--export]
`,
	syntax: syntax{
		switches: groupActions + " all-groups all-topics dry-run execute export members offsets verbose to-earliest to-latest to-current",
		values:   "bootstrap-server command-config timeout group topic to-offset shift-by to-datetime by-duration from-file",
		optional: "state type",
		refused:  "validate-regex",
		recent:   "type validate-regex",
	},
	run: runGroups,
}

func runGroups(v *invocation) error {
	v.require("bootstrap-server")
	action := v.action(groupActions)
	checkGroupOptions(v, action)
	timeout := time.Duration(v.integer("timeout", 32, 30000)) * time.Millisecond
	c, err := v.connectAdmin()
	if err != nil {
		return err
	}
	defer c.close()
	c.timeout = timeout
	run := map[string]func(*invocation, *cluster) error{
		"list": listGroups, "describe": describeGroups, "delete": deleteGroups, "reset-offsets": resetOffsets,
		"delete-offsets": deleteOffsets,
	}[action]
	err = run(v, c)
	if _, isUsage := errors.AsType[usageError](err); isUsage || err == nil || v.ctx.Err() != nil {
		return err
	}
	// Kafka's tool exits with 0 after any other failure.
	v.printf("\nError: Executing consumer group command failed due to %v\n", err)
	return nil
}

func checkGroupOptions(v *invocation, action string) {
	for _, name := range v.present("members offsets verbose") {
		v.check(action == "describe", "Option(s) [%s] are unavailable given other options on the command line", name)
	}
	v.check(!v.has("state") || among("describe list", action), "Option(s) [state] are unavailable given other options on the command line")
	v.check(!v.has("type") || action == "list", "Option(s) [type] are unavailable given other options on the command line")
	if among("describe delete reset-offsets", action) {
		v.check(v.has("group") || v.has("all-groups"), "Option [%s] takes one of these options: [group], [all-groups]", action)
	}
	switch action {
	case "describe":
		v.check(len(v.present("members offsets state")) <= 1, "Option [describe] takes at most one of these options: [members], [offsets], [state]")
		v.check(len(v.all("state")) == 0, "Option [describe] does not take a value for [state]")
	case "delete":
		v.check(!v.has("topic"), "The consumer does not support topic-specific offset deletion from a consumer group.")
	case "delete-offsets":
		v.check(v.has("group") && v.has("topic"), "Option [delete-offsets] takes the following options: [group], [topic]")
	case "reset-offsets":
		v.exclude("dry-run", "execute")
		v.exclude(resetTargets, resetTargets)
		if !v.has("dry-run") && !v.has("execute") {
			v.warnf("WARN: No action will be performed as the --execute option is missing.")
		}
	}
	v.exclude("group", "all-groups list")
	v.exclude("topic", "list describe")
}

// consumerGroups returns the groups of consumers in Kafka's order, without those of other programs.
func (c *cluster) consumerGroups() ([]kmsg.ListGroupsResponseGroup, error) {
	r, err := send(c, "listGroups", kmsg.NewPtrListGroupsRequest(),
		func(r *kmsg.ListGroupsResponse) error { return responseError(r.ErrorCode, nil) })
	if err != nil {
		return nil, err
	}
	groups := slices.DeleteFunc(r.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
		return g.ProtocolType != "" &&
			g.ProtocolType != "consumer"
	})
	return hashOrder(groups, defaultCapacity,
		func(g kmsg.ListGroupsResponseGroup) uint32 { return stringHash(g.Group) }), nil
}

// chosenGroups returns the values of --group, or else all.
func chosenGroups(v *invocation, c *cluster) (names []string, err error) {
	if v.has("group") {
		return unique(v.all("group")), nil
	}
	groups, err := c.consumerGroups()
	for _, g := range groups {
		names = append(names, g.Group)
	}
	return names, rethrown(err, 2)
}

// unique returns the first occurrence of each item.
func unique[T comparable](items []T) (result []T) {
	seen := map[T]bool{}
	for _, item := range items {
		if !seen[item] {
			seen[item] = true
			result = append(result, item)
		}
	}
	return result
}

// knownName returns the name in a list that equals a text in any case, or "Unknown".
func knownName(list, text string) string {
	for _, name := range strings.Fields(list) {
		if strings.EqualFold(name, strings.TrimSpace(text)) {
			return name
		}
	}
	return "Unknown"
}

const (
	groupStates = "PreparingRebalance CompletingRebalance Stable Dead Empty Assigning Reconciling"
	groupTypes  = "Classic Consumer"
)

// groupFilter returns a test for the values that --state or --type lists.
func groupFilter(o *options, option, known string) func(string) bool {
	typed := o.value(option)
	if typed == "" {
		return func(string) bool { return true }
	}
	var wanted []string
	for _, word := range split(typed, ",") {
		wanted = append(wanted, knownName(known, word))
	}
	o.check(!slices.Contains(wanted, "Unknown"), "Invalid %s list '%s'. Valid %[1]ss are: %[3]s", option, typed, strings.ReplaceAll(known, " ", ", "))
	return func(value string) bool { return slices.Contains(wanted, knownName(known, value)) }
}

func listGroups(v *invocation, c *cluster) error {
	if !v.has("state") && !v.has("type") {
		names, err := chosenGroups(v, c)
		for _, name := range names {
			v.printf("%s\n", name)
		}
		return err
	}
	hasType, hasState := groupFilter(v.options, "type", groupTypes), groupFilter(v.options, "state", groupStates)
	if v.err != nil {
		return v.err
	}
	groups, err := c.consumerGroups()
	if err != nil {
		return rethrown(err, 1)
	}
	t := table{columns: []column{{"GROUP", 25, true}}}
	t.columnIf(v.has("type"), column{"TYPE", 20, false})
	t.columnIf(v.has("state"), column{"STATE", 20, false})
	for _, g := range groups {
		if hasType(g.GroupType) && hasState(g.GroupState) {
			t.columns[0].width = max(t.columns[0].width, width(g.Group)+10)
			t.add(row{"GROUP": g.Group, "TYPE": knownName(groupTypes, g.GroupType),
				"STATE": knownName(groupStates, g.GroupState)})
		}
	}
	v.printf("%s\n", t.String())
	return nil
}

func deleteGroups(v *invocation, c *cluster) error {
	names, err := chosenGroups(v, c)
	if err != nil {
		return err
	}
	var deleted []string
	var failures strings.Builder
	for _, name := range hashOrder(names, defaultCapacity, stringHash) {
		_, err := send(c, "deleteConsumerGroups", &kmsg.DeleteGroupsRequest{Groups: []string{name}},
			func(r *kmsg.DeleteGroupsResponse) (err error) {
				for _, g := range r.Groups {
					err = responseError(g.ErrorCode, nil)
				}
				return err
			})
		if err != nil {
			fmt.Fprintf(&failures, "* Group '%s' could not be deleted due to: %s\n", name, withClass(err))
		} else {
			deleted = append(deleted, "'"+name+"'")
		}
	}
	if failures.Len() == 0 {
		v.printf("Deletion of requested consumer groups (%s) was successful.\n", strings.Join(deleted, ", "))
		return nil
	}
	v.printf("\nError: Deletion of some consumer groups failed:\n%s", &failures)
	if len(deleted) > 0 {
		v.printf("\nThese consumer groups were deleted successfully: %s\n", strings.Join(deleted, ", "))
	}
	return nil
}

// topicArguments splits the values of --topic into whole topics, and the partitions of those with
// the form NAME:0,1. A mistake is noted in o.err.
func topicArguments(o *options) (topics []string, partitions []topicPartition) {
	for _, typed := range unique(o.all("topic")) {
		if !strings.Contains(typed, ":") {
			topics = append(topics, typed)
			continue
		}
		parts := split(typed, ":")
		if len(parts) != 2 {
			o.fail(usagef("Invalid topic arg '%s', expected topic name and partitions", typed))
			continue
		}
		for _, number := range split(parts[1], ",") {
			n, err := strconv.ParseInt(number, 10, 32)
			o.check(err == nil, "Invalid partition '%s' specified in topic arg '%s'", number, typed)
			partitions = append(partitions, topicPartition{parts[0], int32(n)})
		}
	}
	return topics, partitions
}

func deleteOffsets(v *invocation, c *cluster) error {
	group := v.value("group")
	topics, partitions := topicArguments(v.options)
	if v.err != nil {
		return v.err
	}
	// results has the partition -1 for a topic that cannot be described.
	results := map[topicPartition]error{}
	for _, topic := range topics {
		found, err := c.leaders([]string{topic})
		if err != nil {
			results[topicPartition{topic, -1}] = err
		}
		partitions = append(partitions, sortedPartitions(found)...)
	}
	failure := c.deleteOffsets(group, unique(partitions), results)
	code, _ := errors.AsType[*kerr.Error](failure)
	switch code {
	case kerr.InvalidGroupID, kerr.GroupIDNotFound, kerr.GroupAuthorizationFailed, kerr.NonEmptyGroup:
		v.printf("\nError: %v\n", newException(code, ""))
	case kerr.GroupSubscribedToTopic, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition:
		v.printf("\nError: Encountered some partition-level error, see the follow-up details.\n")
	default:
		if failure == nil {
			v.printf("Request succeeded for deleting offsets from group %s.\n", group)
		} else {
			v.printf("\nError: Encountered some unknown error: %s\n", cmp.Or(code, kerr.UnknownServerError).Message)
		}
	}
	t := table{columns: []column{{"TOPIC", 15, true}, {"PARTITION", 10, false}, {"STATUS", 15, false}}}
	asText := func(p topicPartition) string { return p.topic + strconv.Itoa(int(p.partition)) }
	for _, p := range slices.SortedFunc(maps.Keys(results),
		func(a, b topicPartition) int { return strings.Compare(asText(a), asText(b)) }) {
		r := row{"TOPIC": p.topic, "PARTITION": numberCell(p.partition), "STATUS": "Successful"}
		if results[p] != nil {
			r["STATUS"] = "Error: " + withClass(results[p])
		}
		t.add(r)
	}
	v.printf("\n%s\n", t.String())
	return nil
}

// deleteOffsets adds the result of each partition to results, and returns the first failure.
func (c *cluster) deleteOffsets(group string, partitions []topicPartition, results map[topicPartition]error) error {
	request := &kmsg.OffsetDeleteRequest{Group: group}
	for _, topic := range unique(topicsOf(partitions)) {
		t := kmsg.OffsetDeleteRequestTopic{Topic: topic}
		for _, p := range partitions {
			if p.topic == topic {
				t.Partitions = append(t.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: p.partition})
			}
		}
		request.Topics = append(request.Topics, t)
	}
	r, err := send(c, "deleteConsumerGroupOffsets", request,
		func(r *kmsg.OffsetDeleteResponse) error { return responseError(r.ErrorCode, nil) })
	for _, p := range partitions {
		results[p] = err
	}
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			results[topicPartition{t.Topic, p.Partition}] = responseError(p.ErrorCode, nil)
			err = cmp.Or(err, responseError(p.ErrorCode, nil))
		}
	}
	return err
}
