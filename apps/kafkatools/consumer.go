package kafkatools

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/polling"
)

var consumerTool = tool{
	name: "kafka-console-consumer",
	help: `Read records from topics and print them on standard output.

  kafka-console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 10

  --bootstrap-server HOST:PORT      the broker; required
  --topic NAME | --include REGEX    required (or --whitelist)
  --group NAME                      commit offsets in this group
  --from-beginning                  start there unless the group has an offset
  --partition N [--offset N|earliest|latest]
  --max-messages N                  exit after so many records
  --timeout-ms MS                   exit if no record arrives for so long
  --isolation-level LEVEL           read_uncommitted or read_committed
  --command-config FILE             client properties (or --consumer.config)
  --command-property NAME=VALUE     one of them (or --consumer-property)
  --formatter-config FILE           properties of the formatter
  --formatter-property NAME=VALUE   one of them (or --property): print.timestamp, print.partition, print.offset,
                                    print.headers, print.key, print.value, key.separator, line.separator,
                                    headers.separator, null.literal, key.deserializer, value.deserializer
  --key-deserializer CLASS, --value-deserializer CLASS
                                    Kafka's for String, Short, Integer, Long, Float or Double
  --skip-message-on-error           continue after a record that cannot be deserialized
`,
	syntax: syntax{
		switches: "from-beginning skip-message-on-error",
		values: `bootstrap-server topic include group partition offset max-messages timeout-ms isolation-level consumer.config
			command-config consumer-property command-property formatter formatter-config property formatter-property
			key-deserializer value-deserializer`,
		refused: "enable-systest-events",
		recent:  "command-config command-property formatter-config formatter-property",
		aliases: map[string]string{"whitelist": "include"},
	},
	run: runConsumer,
}

// forever is the timeout of a consumer without --timeout-ms.
const forever = time.Duration(math.MaxInt64)

// consumer prints the records of kafka-console-consumer.
type consumer struct {
	*invocation
	formatter *formatter
	poller    *polling.Poller
	// positions is nil unless the consumer commits.
	positions *positions
	// limit is the value of --max-messages; -1: none.
	limit   int64
	printed int64
	// timeout is the longest wait for a record.
	timeout     time.Duration
	pollRecords int
}

func runConsumer(v *invocation) error {
	const notice = "Option --%s is deprecated and will be removed in a future version. Use --%s instead.\n"
	v.check(v.has("topic") != v.has("include"), "Exactly one of the following arguments is required: [topic], [include]")
	v.check(!v.has("partition") || v.has("topic"), "The topic is required when partition is specified.")
	v.check(!v.has("offset") || v.has("partition"), "The partition is required when offset is specified.")
	v.exclude("from-beginning", "offset")
	v.integer("partition", 32, 0)
	v.require("bootstrap-server")
	v.exclude("consumer.config", "command-config")
	pairOption := v.renamed("consumer-property", "command-property", notice)
	p := consumerConfig(v, v.renamed("consumer.config", "command-config", notice), pairOption)
	source := sourceOptions(v.options, p)
	c := &consumer{invocation: v, timeout: forever, pollRecords: max(1, p.number(v.options, "max.poll.records", 500))}
	if ms := v.integer("timeout-ms", 64, -1); ms >= 0 && ms < forever.Milliseconds() {
		c.timeout = time.Duration(ms) * time.Millisecond
	}
	c.formatter = newFormatter(v.options, formatterConfig(v.options,
		v.renamed("property", "formatter-property", notice)))
	c.limit = v.integer("max-messages", 32, -1)
	commitInterval := p.duration(v.options, "auto.commit.interval.ms", 5*time.Second)
	admin, err := v.connect(p)
	if err != nil {
		return err
	}
	defer admin.close()
	own, err := p.clientOptions(consumerProperties)
	if err != nil {
		return err
	}
	options := append(append(baseOptions(), source...), own...)
	if !v.has("partition") && isTrue(p["enable.auto.commit"]) {
		c.positions = newPositions(admin, p, commitInterval)
		options = append(options, c.positions.options()...)
	}
	return c.run(*admin, options)
}

// consumerConfig returns the client's properties. A mistake is noted in v.err.
func consumerConfig(v *invocation, fileOption, pairOption string) clientProperties {
	p := v.clientProperties(fileOption, "")
	groups := map[string]bool{}
	for _, source := range []map[string]string{p, v.pairs(pairOption)} {
		if group, ok := source["group.id"]; ok {
			groups[group] = true
		}
	}
	maps.Copy(p, v.pairs(pairOption))
	p["bootstrap.servers"] = v.value("bootstrap-server")
	if v.has("group") {
		p["group.id"] = v.value("group")
		groups[p["group.id"]] = true
	}
	v.check(len(groups) <= 1, "The group ids provided in different places (directly using '--group', via '--consumer-property', "+
		"or via '--consumer.config') do not match.")
	v.check(len(groups) == 0 || !v.has("partition"), "Options group and partition cannot be specified together.")
	v.check(!groups[""], "The configured group.id should not be an empty string or whitespace.")
	p.setDefault("group.id", fmt.Sprintf("console-consumer-%d", rand.IntN(100000)))
	p.setDefault("enable.auto.commit", strconv.FormatBool(len(groups) > 0))
	if v.has("from-beginning") {
		p.setDefault("auto.offset.reset", "earliest")
		v.check(p["auto.offset.reset"] == "earliest",
			"Can't simultaneously specify --from-beginning and 'auto.offset.reset=%s', please remove one option", p["auto.offset.reset"])
	}
	p.setDefault("auto.offset.reset", "latest")
	if v.has("isolation-level") {
		p["isolation.level"] = v.value("isolation-level")
	}
	p.setDefault("client.id", "console-consumer")
	p.setDefault("fetch.max.wait.ms", "500")
	// franz-go soon stops asking for a missing topic, and then finds it only with new metadata.
	p.setDefault("metadata.max.age.ms", "1000")
	return p
}

func formatterConfig(o *options, pairOption string) map[string]string {
	given := o.readProperties("formatter-config", "")
	for _, field := range []string{"key", "value"} {
		if class := o.value(field + "-deserializer"); class != "" {
			given[field+".deserializer"] = class
		}
	}
	maps.Copy(given, o.pairs(pairOption))
	return given
}

// sourceOptions returns the options that choose the records. A mistake is noted in o.err.
func sourceOptions(o *options, p clientProperties) []kgo.Opt {
	// The markers of transactions move the position, as they do in Java.
	options := []kgo.Opt{kgo.KeepControlRecords()}
	p.setDefault("allow.auto.create.topics", "true")
	if isTrue(p["allow.auto.create.topics"]) && o.has("topic") {
		options = append(options, kgo.AllowAutoTopicCreation())
	}
	if o.has("partition") {
		partition := int32(o.integer("partition", 32, 0))
		return append(options,
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.value("topic"): {partition: startOffset(o)}}))
	}
	options = append(options, kgo.ConsumerGroup(p["group.id"]), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		balancers(o, p))
	if o.has("topic") {
		return append(options, kgo.ConsumeTopics(o.value("topic")))
	}
	pattern, err := wholeMatch(o.value("include"))
	if err != nil {
		o.fail(err)
		return nil
	}
	return append(options, kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern.String()))
}

func startOffset(o *options) kgo.Offset {
	typed := o.value("offset")
	switch {
	case o.has("from-beginning") || strings.EqualFold(typed, "earliest"):
		return kgo.NewOffset().AtStart()
	case !o.has("offset") || strings.EqualFold(typed, "latest"):
		return kgo.NewOffset().AtEnd()
	}
	n, err := strconv.ParseInt(typed, 10, 64)
	o.check(err == nil && n >= 0, "The provided offset value '%s' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long.", typed)
	return kgo.NewOffset().At(n)
}

func balancers(o *options, p clientProperties) kgo.Opt {
	const prefix = "org.apache.kafka.clients.consumer."
	known := map[string]kgo.GroupBalancer{
		prefix + "RangeAssignor": kgo.RangeBalancer(), prefix + "RoundRobinAssignor": kgo.RoundRobinBalancer(),
		prefix + "StickyAssignor":            kgo.StickyBalancer(),
		prefix + "CooperativeStickyAssignor": kgo.CooperativeStickyBalancer(),
	}
	p.setDefault("partition.assignment.strategy", prefix+"RangeAssignor,"+prefix+"CooperativeStickyAssignor")
	var chosen []kgo.GroupBalancer
	for class := range strings.SplitSeq(p["partition.assignment.strategy"], ",") {
		balancer, ok := known[strings.TrimSpace(class)]
		o.check(ok, "the partition.assignment.strategy %s is not supported", class)
		chosen = append(chosen, balancer)
	}
	return kgo.Balancers(chosen...)
}

// run consumes with a client that has some options. As in Kafka, a failure to receive records is
// logged and is no error, and neither is the timeout.
func (c *consumer) run(probe cluster, options []kgo.Opt) error {
	defer func() { c.warnf("Processed a total of %d messages", c.printed) }()
	if c.isDone() {
		return nil
	}
	waitingSince := time.Now()
	// franz-go would repeat a refused login in silence.
	probe.timeout = c.timeout
	if _, err := probe.brokers(); err != nil {
		c.logEnd(err)
		return nil
	}
	c.poller = polling.New("kafka-console-consumer", probe.client)
	options = append(options, kgo.AlwaysRetryEOF())
	client, err := kgo.NewClient(append(options, c.poller.Options()...)...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	defer c.positions.commit(client)
	for !c.isDone() {
		fetches, err := c.poll(c.timeout - time.Since(waitingSince))
		before := c.printed
		if err := c.print(fetches); err != nil {
			return err
		}
		if err != nil {
			c.logEnd(err)
			return nil
		}
		if c.printed > before {
			waitingSince = time.Now()
		}
		c.positions.commitIfDue(client)
		client.AllowRebalance()
	}
	return nil
}

func (c *consumer) isDone() bool {
	return c.limit != -1 && c.printed >= c.limit
}

func (c *consumer) logEnd(err error) {
	if c.ctx.Err() == nil {
		c.warnf("ERROR Error processing message, terminating consumer process: %s", withClass(err))
	}
}

// poll returns the next records, and an error if the consumer must end. It returns at least once a
// second, so that an idle consumer commits too.
func (c *consumer) poll(remaining time.Duration) (kgo.Fetches, error) {
	if remaining <= 0 {
		return nil, newException(kerr.RequestTimedOut,
			fmt.Sprintf("No record has arrived for %d ms.", c.timeout.Milliseconds()))
	}
	ctx, cancel := context.WithTimeout(c.ctx, min(remaining, time.Second))
	defer cancel()
	fetches := c.poller.Poll(ctx, c.pollRecords)
	for _, failure := range fetches.Errors() {
		if isFinal(failure.Err) {
			return fetches, failure.Err
		}
	}
	return fetches, c.ctx.Err()
}

// isFinal reports whether franz-go cannot recover from the error of a poll.
func isFinal(err error) bool {
	_, isOfGroup := errors.AsType[*kgo.ErrGroupSession](err)
	_, isLoss := errors.AsType[*kgo.ErrDataLoss](err)
	rejoins := errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.FencedMemberEpoch)
	switch {
	case errors.Is(err, polling.ErrDamaged):
		return true
	case isLoss, isOfGroup && rejoins, errors.Is(err, context.Canceled), errors.Is(err, kerr.UnknownTopicOrPartition):
		return false
	}
	return !isTransient(err) && !polling.IsOutage(err)
}

// print writes records up to the limit. Positions advance only after the output has been written.
func (c *consumer) print(fetches kgo.Fetches) error {
	var text []byte
	var done []*kgo.Record
	var failure error
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		for _, r := range p.Records {
			if !r.Attrs.IsControl() {
				if c.isDone() || failure != nil {
					return
				}
				c.printed++
				text, failure = c.formatter.appendRecord(text, r)
				if failure != nil && c.has("skip-message-on-error") {
					c.warnf("ERROR Error processing message, skipping this message: %v", failure)
					failure = nil
				}
			}
			done = append(done, r)
		}
	})
	if _, err := c.out.Write(text); err != nil {
		c.warnf("Unable to write to standard out, closing consumer.")
		c.limit = c.printed
		return failure
	}
	c.positions.advance(done)
	return failure
}
