package kafkatools

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// plan has the new offsets of one group.
type plan map[topicPartition]int64

// reset changes the offsets of one group.
type reset struct {
	*invocation
	cluster *cluster
	group   string
}

func resetOffsets(v *invocation, c *cluster) error {
	names, err := chosenGroups(v, c)
	if err != nil {
		return err
	}
	t := table{columns: []column{{"GROUP", 15, true}, {"TOPIC", 15, true}, {"PARTITION", 10, false},
		{"NEW-OFFSET", 0, false}}}
	for _, name := range hashOrder(names, defaultCapacity, stringHash) {
		offsets, err := (&reset{v, c, name}).run()
		if err != nil {
			return err
		}
		t.columns[0].width = max(t.columns[0].width, width(name))
		for _, p := range hashOrder(sortedPartitions(offsets), defaultCapacity, topicPartition.hash) {
			t.add(row{"GROUP": name, "TOPIC": p.topic, "PARTITION": numberCell(p.partition),
				"NEW-OFFSET": numberCell(offsets[p])})
		}
	}
	if v.has("export") {
		w := csv.NewWriter(v.out)
		for _, r := range t.rows {
			fields := []string{r["GROUP"], r["TOPIC"], r["PARTITION"], r["NEW-OFFSET"]}
			if len(v.all("group")) == 1 {
				fields = fields[1:]
			}
			w.Write(fields)
		}
		w.Flush()
	} else if len(names) > 0 {
		v.printf("\n%s", t.String())
	}
	v.printf("\n")
	return nil
}

// run returns the new offsets, and commits them with --execute.
func (r *reset) run() (plan, error) {
	g, err := r.cluster.describeGroup(r.group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, rethrown(err, 2)
	}
	if err == nil && g.state != "Empty" && g.state != "Dead" {
		r.printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current state is %s.\n", r.group, g.state)
		return nil, nil
	}
	commits, err := r.cluster.committed(r.group)
	if err != nil {
		return nil, rethrown(err, 2)
	}
	partitions, err := r.scope(commits)
	if err != nil {
		return nil, err
	}
	if err := r.checkPartitions(partitions); err != nil {
		return nil, err
	}
	offsets, err := r.newOffsets(partitions, commits)
	if err != nil || !r.has("execute") || len(offsets) == 0 {
		return offsets, err
	}
	var wanted kadm.Offsets
	for p, offset := range offsets {
		wanted.AddOffset(p.topic, p.partition, offset, -1)
	}
	return offsets, r.cluster.retry("alterConsumerGroupOffsets", func(ctx context.Context) error {
		return kadm.NewClient(r.cluster.client).CommitAllOffsets(ctx, r.group, wanted)
	})
}

// scope returns the partitions of --all-topics or --topic.
func (r *reset) scope(commits map[topicPartition]kadm.Offset) ([]topicPartition, error) {
	if r.has("all-topics") {
		return sortedPartitions(commits), nil
	}
	r.check(r.has("topic") || r.has("from-file"), "One of the reset scopes should be defined: --all-topics, --topic.")
	topics, partitions := topicArguments(r.options)
	if r.err != nil {
		return nil, r.err
	}
	found, err := r.cluster.leaders(topics)
	return unique(append(partitions, sortedPartitions(found)...)), err
}

func (r *reset) checkPartitions(partitions []topicPartition) error {
	hasLeader, err := r.cluster.leaders(topicsOf(partitions))
	if err != nil {
		return rethrown(err, 2)
	}
	var absent, offline []string
	for _, p := range partitions {
		if ok, exists := hasLeader[p]; !exists {
			absent = append(absent, p.String())
		} else if !ok {
			offline = append(offline, p.String())
		}
	}
	if absent != nil {
		return kafkaErrorf(`The partitions "%s" do not exist`, strings.Join(absent, ","))
	}
	if offline != nil {
		return kafkaErrorf(`The partitions "%s" have no leader`, strings.Join(offline, ","))
	}
	return nil
}

func (r *reset) newOffsets(partitions []topicPartition, commits map[topicPartition]kadm.Offset) (plan, error) {
	wanted := plan{}
	switch strings.Join(r.present(resetTargets), "") {
	case "to-earliest":
		return r.cluster.listOffsets(partitions, earliest, false)
	case "to-latest":
		return r.cluster.listOffsets(partitions, latest, false)
	case "to-current":
		ends, err := r.cluster.listOffsets(partitions, latest, false)
		for p := range ends {
			if commit, ok := commits[p]; ok {
				ends[p] = commit.At
			}
		}
		return ends, err
	case "to-datetime":
		at, err := parseDateTime(r.value("to-datetime"))
		return r.atTime(partitions, at, err)
	case "by-duration":
		ago, err := parseISODuration(r.value("by-duration"))
		return r.atTime(partitions, time.Now().Add(-ago), err)
	case "from-file":
		return r.fromFile()
	case "to-offset":
		offset := r.integer("to-offset", 64, 0)
		for _, p := range partitions {
			wanted[p] = offset
		}
	case "shift-by":
		shift := r.integer("shift-by", 64, 0)
		for _, p := range partitions {
			commit, ok := commits[p]
			r.check(ok, "Cannot shift offset for partition %s since there is no current committed offset", p)
			wanted[p] = commit.At + shift
		}
	default:
		return nil, usagef("Option '[reset-offsets]' requires one of the following scenarios: --%s", strings.ReplaceAll(resetTargets, " ", ", --"))
	}
	if r.err != nil {
		return nil, r.err
	}
	return r.withinLogs(wanted)
}

// withinLogs moves each offset that is out of range to the nearest end of its log.
func (r *reset) withinLogs(wanted plan) (plan, error) {
	partitions := slices.Collect(maps.Keys(wanted))
	starts, err := r.cluster.listOffsets(partitions, earliest, false)
	if err != nil {
		return nil, rethrown(err, 2)
	}
	ends, err := r.cluster.listOffsets(partitions, latest, false)
	if err != nil {
		return nil, rethrown(err, 2)
	}
	for p, offset := range wanted {
		wanted[p] = min(max(offset, starts[p]), ends[p])
		if wanted[p] != offset {
			r.warnf("WARN New offset (%d) is out of range for topic partition %s. Value will be set to %d", offset, p, wanted[p])
		}
	}
	return wanted, nil
}

// atTime returns the offsets of the first records from a time on, unless parsing it has failed.
func (r *reset) atTime(partitions []topicPartition, at time.Time, parsing error) (plan, error) {
	if parsing != nil {
		return nil, parsing
	}
	offsets, err := r.cluster.listOffsets(partitions, max(0, at.UnixMilli()), false)
	if err != nil {
		return nil, rethrown(err, 2)
	}
	var older []topicPartition
	for _, p := range hashOrder(sortedPartitions(offsets), defaultCapacity, topicPartition.hash) {
		if offsets[p] < 0 {
			r.printf("\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n", p.partition, p.topic)
			older = append(older, p)
		}
	}
	ends, err := r.cluster.listOffsets(older, latest, false)
	maps.Copy(offsets, ends)
	return offsets, rethrown(err, 2)
}

// fromFile reads the lines TOPIC,PARTITION,OFFSET of --export, which can begin with a group.
func (r *reset) fromFile() (plan, error) {
	content, err := os.ReadFile(r.value("from-file"))
	if err != nil {
		return nil, err
	}
	lines, err := csv.NewReader(strings.NewReader(string(content))).ReadAll()
	if err != nil {
		return nil, err
	}
	wanted := plan{}
	for i, fields := range lines {
		if len(fields) == 3 && len(r.all("group")) == 1 {
			fields = append([]string{r.group}, fields...)
		}
		if len(fields) != 4 {
			return nil, fmt.Errorf("line %d of --from-file is not GROUP,TOPIC,PARTITION,OFFSET", i+1)
		}
		partition, partitionErr := strconv.ParseInt(strings.TrimSpace(fields[2]), 10, 32)
		offset, offsetErr := strconv.ParseInt(strings.TrimSpace(fields[3]), 10, 64)
		if err := errors.Join(partitionErr, offsetErr); err != nil {
			return nil, fmt.Errorf("line %d of --from-file: %w", i+1, err)
		}
		if fields[0] == r.group {
			wanted[topicPartition{fields[1], int32(partition)}] = offset
		}
	}
	if len(wanted) == 0 {
		r.printf("\nError: No reset plan for group %s found\n", r.group)
	}
	return r.withinLogs(wanted)
}

// parseDateTime reads a time with a fraction of a second. Without a zone it is in UTC.
func parseDateTime(typed string) (time.Time, error) {
	_, clock, hasClock := strings.Cut(typed, "T")
	if !hasClock {
		return time.Time{}, errors.New("java.text.ParseException: Error parsing timestamp. It does not contain a 'T' according to ISO8601 format")
	}
	if !strings.ContainsAny(clock, "+-Z") {
		typed += "Z"
	}
	for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
		if at, err := time.Parse("2006-01-02T15:04:05.000"+zone, typed); err == nil {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf(`java.text.ParseException: Unparseable date: "%s"`, typed)
}

var isoDuration = regexp.MustCompile(`(?i)^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)

// parseISODuration reads the form PnDTnHnMnS.
func parseISODuration(typed string) (d time.Duration, err error) {
	parts := isoDuration.FindStringSubmatch(typed)
	if parts == nil || strings.Join(parts[1:], "") == "" || strings.HasSuffix(strings.ToUpper(typed), "T") {
		return 0, kafkaErrorf("Text cannot be parsed to a Duration")
	}
	const longest = 100 * 365 * 24 * time.Hour // reaches back beyond 1970, and cannot overflow
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(parts[i+1], 64)
		d = time.Duration(min(float64(d)+n*float64(unit), float64(longest)))
	}
	return d, nil
}
