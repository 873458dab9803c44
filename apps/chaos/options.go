package chaos

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// options are the command line.
type options struct {
	inputs, schemas, outputs, faultFlags []string
	group, reset, results                string
	atLeastOnce, lastPerKey              bool
	instances, partitions, reruns        int
	settle, timeout                      time.Duration
	json, verbose                        bool
	junit, timelines                     string
	// service is the program with its arguments.
	service []string
	// faults are read from faultFlags.
	faults []fault
}

const (
	instancesMax  = 8
	partitionsMax = 256
	// usualPartitions is the size of a topic if neither a flag nor the input gives one.
	usualPartitions = 4
)

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)

// check reads the faults, and returns the first mistake in the command line.
func (o *options) check() (err error) {
	switch {
	case len(o.service) == 0:
		return errors.New("name the service's command after --, as in: -- python ledger.py")
	case len(o.inputs) == 0:
		return errors.New("name the records that the service reads with --input TOPIC=FILE")
	case o.group == "":
		return errors.New("name the service's consumer group with --group")
	case o.results == "" && len(o.outputs) == 0:
		return errors.New("name the results: --results with a command that prints them, or --output with a topic")
	case o.lastPerKey && len(o.outputs) == 0:
		return errors.New("--last-per-key needs --output")
	case o.instances < 1 || o.instances > instancesMax:
		return fmt.Errorf("--instances %d: choose 1 to %d", o.instances, instancesMax)
	case o.partitions < 0 || o.partitions > partitionsMax:
		return fmt.Errorf("--partitions %d: choose 1 to %d", o.partitions, partitionsMax)
	case o.reruns < 0:
		return errors.New("--reruns cannot be negative")
	case o.settle < time.Second || o.timeout < time.Second:
		return errors.New("--settle and --timeout must be at least 1s")
	}
	for flag, dir := range map[string]string{"timelines": o.timelines, "junit": filepath.Dir(o.junit)} {
		if found, err := os.Stat(dir); err != nil || !found.IsDir() {
			return fmt.Errorf("--%s: there is no directory %s", flag, dir)
		}
	}
	o.faults, err = parseFaults(o.faultFlags)
	if err != nil {
		return err
	}
	return o.checkTopics()
}

func (o *options) checkTopics() error {
	topics := slices.Clone(o.outputs)
	for _, input := range o.inputs {
		topic, file, _ := strings.Cut(input, "=")
		if file == "" {
			return fmt.Errorf("--input %s: write TOPIC=FILE", input)
		}
		topics = append(topics, topic)
	}
	for i, topic := range topics {
		if !topicName.MatchString(topic) {
			return fmt.Errorf("%q is no topic name: use letters, digits, dots, underscores and hyphens", topic)
		}
		if slices.Contains(topics[:i], topic) {
			return fmt.Errorf("the topic %s is named twice in --input and --output", topic)
		}
	}
	for _, schema := range o.schemas {
		if subject, file, _ := strings.Cut(schema, "="); subject == "" || schemaTypeOf(file) == nil {
			return fmt.Errorf("--schema %s: write SUBJECT=FILE, with a file that ends in .avsc, .proto or .json", schema)
		}
	}
	return nil
}
