package kafkatools

import (
	"cmp"
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var offsetsTool = tool{
	name: "kafka-get-offsets",
	help: `Print TOPIC:PARTITION:OFFSET for the partitions of some topics.

  kafka-get-offsets --bootstrap-server localhost:9092 --topic orders --time earliest

  --bootstrap-server HOST:PORT   the broker; required (or --broker-list)
  --command-config FILE          client properties, such as a login
  --topic REGEX [--partitions 0,1] | --topic-partitions REGEX:0,REGEX:1-3
  --time TIME                    latest, earliest, max-timestamp, or milliseconds since 1970
  --exclude-internal-topics
`,
	syntax: syntax{
		switches: "exclude-internal-topics",
		values:   "bootstrap-server command-config topic partitions topic-partitions time",
		aliases:  map[string]string{"broker-list": "bootstrap-server"},
	},
	run: runGetOffsets,
}

var (
	namedTimes = map[string]int64{"": latest, "latest": latest, "earliest": earliest, "max-timestamp": -3,
		"earliest-local": -4, "latest-tiered": -5}
	partitionRule = regexp.MustCompile(`^([^:,]*)(?::(?:([0-9]*)|([0-9]*)-([0-9]*)))?$`)
)

// partitionRange selects the partitions from start up to end, without end, of some topics.
type partitionRange struct {
	topics     *regexp.Regexp
	start, end int64
}

func runGetOffsets(v *invocation) error {
	v.require("bootstrap-server")
	v.exclude("topic-partitions", "topic partitions")
	timestamp, isNamed := namedTimes[v.value("time")]
	if !isNamed {
		timestamp = v.integer("time", 64, 0)
	}
	ranges := partitionRanges(v.options)
	c, err := v.connectAdmin()
	if err != nil {
		return err
	}
	defer c.close()
	all, err := c.metadata("listTopics", nil)
	if err != nil {
		return err
	}
	var chosen []topicPartition
	for _, t := range all.Topics {
		for _, p := range partitionsOf(&t) {
			selects := func(r partitionRange) bool {
				return r.start <= int64(p.partition) && int64(p.partition) < r.end && r.topics.MatchString(p.topic)
			}
			if slices.ContainsFunc(ranges, selects) && !(t.IsInternal && v.has("exclude-internal-topics")) {
				chosen = append(chosen, p)
			}
		}
	}
	if chosen == nil {
		return errors.New("Error occurred: Could not match any topic-partitions with the specified filters")
	}
	offsets, err := c.listOffsets(chosen, timestamp, false)
	if err != nil {
		return err
	}
	slices.SortFunc(chosen, func(a, b topicPartition) int { return strings.Compare(a.String(), b.String()) })
	for _, p := range chosen {
		if offsets[p] >= 0 {
			v.printf("%s:%d:%d\n", p.topic, p.partition, offsets[p])
		}
	}
	return nil
}

// partitionRanges notes a mistake in o.err.
func partitionRanges(o *options) (ranges []partitionRange) {
	number := func(text string, absent int64) int64 {
		if text == "" {
			return absent
		}
		n, err := strconv.ParseInt(text, 10, 32)
		o.check(err == nil, "expected a numeric partition id, but received: %s", text)
		return n
	}
	add := func(topics, only, start, end string) {
		pattern, err := topicPattern(cmp.Or(topics, ".*"))
		o.fail(err)
		r := partitionRange{pattern, number(cmp.Or(only, start), 0), number(end, math.MaxInt32)}
		if only != "" {
			r.end = r.start + 1
		}
		ranges = append(ranges, r)
	}
	if !o.has("topic-partitions") {
		for _, partition := range split(o.value("partitions"), ",") {
			add(o.value("topic"), partition, "", "")
		}
		return ranges
	}
	for _, rule := range split(o.value("topic-partitions"), ",") {
		parts := partitionRule.FindStringSubmatch(rule)
		if parts == nil {
			o.fail(usagef("Invalid rule specification: %s", rule))
			return nil
		}
		add(parts[1], parts[2], parts[3], parts[4])
	}
	return ranges
}
