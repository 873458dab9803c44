package kafkatools

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	topicActions = "list describe create alter delete"
	// partitionFilters make --describe print only some partitions.
	partitionFilters = "under-replicated-partitions unavailable-partitions under-min-isr-partitions at-min-isr-partitions"
)

var topicsTool = tool{
	name: "kafka-topics",
	help: `Create, delete, describe, or change a topic.

  kafka-topics --bootstrap-server localhost:9092 --create --if-not-exists --topic orders --partitions 3

  --bootstrap-server HOST:PORT   the broker; required
  --command-config FILE          client properties, such as a login
  --topic NAME                   a regular expression, except with --create
  --list       [--exclude-internal]
  --create     [--if-not-exists] [--partitions N] [--replication-factor N] [--config NAME=VALUE]...
               [--replica-assignment 1:2,2:3]
  --alter      --partitions N [--if-exists] [--replica-assignment 1:2,2:3]
  --delete     [--if-exists]
  --describe   [--if-exists] [--topic-id ID] [--exclude-internal] [--topics-with-overrides]
               [--under-replicated-partitions] [--unavailable-partitions]
               [--under-min-isr-partitions] [--at-min-isr-partitions]
`,
	syntax: syntax{
		// Kafka 2 had --force, which has no effect with --bootstrap-server.
		switches: topicActions + " " + partitionFilters + " topics-with-overrides if-exists if-not-exists exclude-internal force",
		values:   "bootstrap-server command-config topic topic-id config partitions replication-factor replica-assignment",
		refused:  "delete-config partition-size-limit-per-response",
		recent:   "partition-size-limit-per-response",
	},
	run: runTopics,
}

func runTopics(v *invocation) error {
	action := v.action(topicActions)
	v.check(v.has("bootstrap-server"), "--bootstrap-server must be specified")
	checkTopicOptions(v, action)
	c, err := v.connectAdmin()
	if err != nil {
		return err
	}
	defer c.close()
	run := map[string]func(*invocation, *cluster) error{
		"list": listTopics, "describe": describeTopics, "create": createTopic, "alter": alterTopics,
		"delete": deleteTopics,
	}[action]
	err = run(v, c)
	if err != nil && v.ctx.Err() == nil {
		v.printf("Error while executing topic command : %v\n", err)
		return errors.New("ERROR " + withClass(err))
	}
	return err
}

func checkTopicOptions(v *invocation, action string) {
	switch action {
	case "describe":
		v.check(!v.has("if-exists") || v.has("topic") || v.has("topic-id"), "--topic or --topic-id is required to describe a topic")
		if v.err == nil && len(v.present("if-exists topic topic-id")) == 3 {
			v.printf("Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID\n")
		}
	case "create":
		v.require("topic")
		v.exclude("replica-assignment", "partitions replication-factor")
	case "alter":
		v.require("topic")
		v.check(!v.has("config"), "--config can't be used with --alter. To alter topic configurations, the kafka-configs tool can be used.")
		v.require("partitions")
	case "delete":
		v.require("topic")
	}
	v.exclude("config partitions replica-assignment", "list describe delete")
	v.exclude("replication-factor if-not-exists", "list describe alter delete")
	v.exclude(partitionFilters+" topics-with-overrides", "list create alter delete topics-with-overrides")
	v.exclude("if-exists", "list create")
	v.exclude("exclude-internal", "create alter delete")
}

// topicPattern compiles the value of --topic, in which a comma separates alternatives.
func topicPattern(typed string) (*regexp.Regexp, error) {
	expression := strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(strings.TrimSpace(typed)), `"'`)
	return wholeMatch(expression)
}

// wholeMatch compiles an expression that must match a whole name.
func wholeMatch(expression string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(expression); err != nil {
		return nil, kafkaErrorf("%s is an invalid regex.", expression)
	}
	return regexp.Compile("^(?:" + expression + ")$")
}

// matchingTopics returns the topics that --topic and --exclude-internal select, sorted by name.
// The response also has the brokers.
func matchingTopics(v *invocation, c *cluster) (*kmsg.MetadataResponse, error) {
	typed := ".*"
	if v.has("topic") {
		typed = v.value("topic")
	}
	pattern, err := topicPattern(typed)
	if v.err != nil || err != nil {
		return nil, cmp.Or(v.err, err)
	}
	all, err := c.metadata("listTopics", nil)
	if err != nil {
		return nil, err
	}
	all.Topics = slices.DeleteFunc(all.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return (t.IsInternal && v.has("exclude-internal")) || !pattern.MatchString(*t.Topic)
	})
	slices.SortFunc(all.Topics, func(a, b kmsg.MetadataResponseTopic) int {
		return strings.Compare(*a.Topic,
			*b.Topic)
	})
	return all, nil
}

// existingTopics is matchingTopics, except that no match is an error without --if-exists.
func existingTopics(v *invocation, c *cluster) (*kmsg.MetadataResponse, error) {
	found, err := matchingTopics(v, c)
	if err == nil && len(found.Topics) == 0 && v.value("topic") != "" && !v.has("if-exists") {
		return nil, kafkaErrorf("Topic '%s' does not exist as expected", v.value("topic"))
	}
	return found, err
}

func topicNames(r *kmsg.MetadataResponse) (names []string) {
	for _, t := range r.Topics {
		names = append(names, *t.Topic)
	}
	return names
}

func listTopics(v *invocation, c *cluster) error {
	found, err := matchingTopics(v, c)
	if err == nil {
		v.printf("%s\n", strings.Join(topicNames(found), "\n"))
	}
	return err
}

func createTopic(v *invocation, c *cluster) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: v.value("topic"),
		NumPartitions: int32(v.integer("partitions", 32, -1))}
	factor := v.integer("replication-factor", 32, -1)
	topic.ReplicationFactor = int16(factor)
	for i, replicas := range replicaAssignment(v.options) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	topic.Configs = topicConfigs(v.options)
	if v.err != nil {
		return v.err
	}
	if strings.ContainsAny(topic.Topic, "._") {
		v.printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. " +
			"To avoid issues it is best to use either, but not both.\n")
	}
	switch {
	case v.has("replication-factor") && (factor < 1 || factor > math.MaxInt16):
		return kafkaErrorf("The replication factor must be between 1 and 32767 inclusive")
	case v.has("partitions") && topic.NumPartitions < 1:
		return kafkaErrorf("The partitions must be greater than 0")
	case topic.Topic == "":
		return kafkaErrorf("The given topic name '' cannot be represented in a request.")
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	_, err := send(c, "createTopics", request, func(r *kmsg.CreateTopicsResponse) (err error) {
		for _, t := range r.Topics {
			err = cmp.Or(err, responseError(t.ErrorCode, t.ErrorMessage))
		}
		return err
	})
	if errors.Is(err, kerr.TopicAlreadyExists) && v.has("if-not-exists") {
		return nil
	}
	if err == nil {
		v.printf("Created topic %s.\n", topic.Topic)
	}
	return err
}

func topicConfigs(o *options) (configs []kmsg.CreateTopicsRequestTopicConfig) {
	values := map[string]string{}
	for _, pair := range o.all("config") {
		parts := split(strings.TrimSpace(pair), "=")
		if len(parts) != 2 {
			o.fail(kafkaErrorf(`requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".`))
			return nil
		}
		values[strings.TrimSpace(parts[0])] = strings.TrimSpace(parts[1])
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		configs = append(configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(values[name])})
	}
	return configs
}

// replicaAssignment returns the replicas of each partition in --replica-assignment.
func replicaAssignment(o *options) (partitions [][]int32) {
	typed := o.value("replica-assignment")
	if typed == "" {
		return nil
	}
	for i, list := range split(typed, ",") {
		var replicas []int32
		for _, word := range split(list, ":") {
			word = strings.TrimSpace(word)
			id, err := strconv.ParseInt(word, 10, 32)
			o.check(err == nil, `For input string: "%s"`, word)
			o.check(!slices.Contains(replicas, int32(id)), "Partition replica lists may not contain duplicate entries: %d", id)
			replicas = append(replicas, int32(id))
		}
		partitions = append(partitions, replicas)
		o.check(len(replicas) == len(partitions[0]), "Partition %d has different replication factor: [%s]",
			i, strings.ReplaceAll(joinNumbers(replicas), ",", ", "))
	}
	return partitions
}

func alterTopics(v *invocation, c *cluster) error {
	count := int32(v.integer("partitions", 32, 0))
	assignment := replicaAssignment(v.options)
	found, err := existingTopics(v, c)
	if err != nil || len(found.Topics) == 0 {
		return err
	}
	request := kmsg.NewPtrCreatePartitionsRequest()
	for _, t := range found.Topics {
		topic := kmsg.CreatePartitionsRequestTopic{Topic: *t.Topic, Count: count}
		if assignment != nil {
			topic.Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{}
		}
		for _, replicas := range assignment[min(len(t.Partitions), len(assignment)):] {
			topic.Assignment = append(topic.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
		}
		request.Topics = append(request.Topics, topic)
	}
	_, err = send(c, "createPartitions", request, func(r *kmsg.CreatePartitionsResponse) error {
		failures := map[string]error{}
		for _, t := range r.Topics {
			failures[t.Topic] = responseError(t.ErrorCode, t.ErrorMessage)
		}
		return firstFailure(topicNames(found), failures)
	})
	return err
}

func deleteTopics(v *invocation, c *cluster) error {
	found, err := existingTopics(v, c)
	if err != nil || len(found.Topics) == 0 {
		return err
	}
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.TopicNames = topicNames(found)
	for _, t := range found.Topics {
		request.Topics = append(request.Topics, kmsg.DeleteTopicsRequestTopic{Topic: t.Topic})
	}
	_, err = send(c, "deleteTopics", request, func(r *kmsg.DeleteTopicsResponse) error {
		failures := map[string]error{}
		for _, t := range r.Topics {
			failures[orNull(t.Topic)] = responseError(t.ErrorCode, t.ErrorMessage)
		}
		return firstFailure(request.TopicNames, failures)
	})
	return err
}

// firstFailure returns the one of several topics' errors that Kafka reports.
func firstFailure(topics []string, failures map[string]error) (err error) {
	for _, name := range hashOrder(topics, len(topics)*4/3+1, stringHash) {
		err = cmp.Or(err, failures[name])
	}
	return err
}
