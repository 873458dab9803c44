package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// kafkaFlag is a flag of Kafka's tools, and what it means here. A command's own flag of that name
// comes first. A row with no flag, operand or advice asks for what the command does anyway.
type kafkaFlag struct {
	// names are separated by spaces. Only kcat's have their dash.
	names string
	// commands are separated by commas. Empty stands for all, or for all that have the flag.
	commands string
	// flag gets the value, in which "%" stands for the one that is given.
	flag, value string
	// ifSigned refuses a value with a sign, which would mean something else here.
	ifSigned string
	// operand is "first" or "last" if the given value is an argument here.
	operand string
	// advice refuses the flag.
	advice string
}

const groupCommands = "group describe,group delete,group delete-offsets,group reset,group seek,group redrive,group remove-member,explain group"

// kafkaFlags is searched in order.
var kafkaFlags = []kafkaFlag{
	{names: "bootstrap-server bootstrap-servers broker-list brokers", flag: "bootstrap", value: "%"},
	{names: "consumer.config producer.config", flag: "command-config", value: "%"},
	{names: "zookeeper", advice: "name a broker with --bootstrap HOST:PORT"},
	{names: "topic", commands: "topic create,topic describe,topic alter,topic delete,produce,consume,explain topic,partition list", operand: "first"},
	{names: "topic", commands: "group delete-offsets", operand: "last"},
	{names: "group", commands: groupCommands, operand: "first"},

	{names: "replication-factor", flag: "replicas", value: "%"},
	{names: "replication-factor replica-assignment", advice: "'troupe partition move' sets the replicas of a partition"},
	{names: "delete-config", flag: "unset", value: "%"},
	{names: "exclude-internal", commands: "topic list"},
	{names: "under-replicated-partitions under-min-isr-partitions unavailable-partitions", advice: "write 'troupe partition list --troubled'"},
	{names: "offset-json-file", advice: "write 'troupe topic delete-records TOPIC/PARTITION=OFFSET'"},
	{names: "entity-type entity-name add-config", advice: "write 'troupe config set topic NAME SETTING=VALUE', or 'troupe config describe topic NAME'"},

	{names: "to-earliest", commands: "group reset", flag: "to", value: "start"},
	{names: "to-latest", commands: "group reset", flag: "to", value: "end"},
	{names: "to-current", commands: "group reset", flag: "to", value: "+0"},
	{names: "to-offset", commands: "group reset", flag: "to", value: "%", ifSigned: "write an offset without a sign, --to-earliest, --to-latest or --shift-by"},
	{names: "to-datetime by-duration", commands: "group reset", flag: "to", value: "@%"},
	{names: "shift-by", commands: "group reset", flag: "to", value: "+%"},
	{names: "to-earliest to-latest to-current to-offset to-datetime by-duration shift-by", advice: "write 'troupe group reset GROUP --topic TOPIC --to PLACE'"},
	{names: "execute reset-offsets", commands: "group reset,group seek"},
	{names: "from-file", commands: "group reset", advice: "write 'troupe group seek GROUP TOPIC:PARTITION=OFFSET...'"},
	{names: "all-groups", advice: "name the groups that 'troupe group list' shows"},
	{names: "members offsets state verbose", commands: "group describe"},

	{names: "from-beginning", commands: "consume", flag: "from", value: "start"},
	{names: "offset", commands: "consume", flag: "from", value: "%"},
	{names: "max-messages", commands: "consume", flag: "count", value: "%"},
	{names: "isolation-level", commands: "consume", advice: "leave it out, or write --read-committed=false"},
	{names: "property formatter formatter-property", commands: "consume", advice: `write --format key-value, or a template like --format '%k %v\n'`},
	{names: "property reader-property", commands: "produce", advice: "write --key-separator for keys, --header for headers, and --null"},
	{names: "compression-codec", flag: "compression", value: "%"},

	{names: "-t -C -P", commands: "produce,consume", advice: "write 'troupe produce TOPIC' or 'troupe consume TOPIC'"},
	{names: "-p", commands: "produce,consume", advice: "write --partition, or TOPIC/3"},
	{names: "-J", commands: "produce,consume", advice: "write --json"},
	{names: "-X -F", commands: "produce,consume", advice: "write the properties into a file for --command-config"},
	{names: "-K", commands: "produce", advice: "write --key-separator"},
	{names: "-Z", commands: "produce", advice: "write --null with the value that stands for null"},
	{names: "-l -D", commands: "produce", advice: "each line of a FILE is a record, or with --whole each file"},
	{names: "-K -D", commands: "consume", advice: `write a template like --format '%k:%v\n'`},
	{names: "-o", commands: "consume", advice: "write --from"},
	{names: "-e", commands: "consume", advice: "write --until-end"},
	{names: "-c", commands: "consume", advice: "write --count"},
	{names: "-G", commands: "consume", advice: "write --group"},
	{names: "-r -s", commands: "consume", advice: "write --registry"},
}

// findKafkaFlag returns the meaning of a flag that a command does not have itself.
func findKafkaFlag(c *cobra.Command, name string) (kafkaFlag, bool) {
	path := strings.TrimPrefix(c.CommandPath(), "troupe ")
	for _, k := range kafkaFlags {
		if slices.Contains(strings.Fields(k.names), name) && (k.commands == "" || slices.Contains(strings.Split(k.commands, ","), path)) &&
			(k.flag == "" || c.Flags().Lookup(k.flag) != nil) {
			return k, true
		}
	}
	// Kafka's tools have a flag for what is a subcommand here.
	for _, sub := range c.Commands() {
		if sub.Name() == name || sub.Name()+"-offsets" == name {
			return kafkaFlag{advice: "write '" + sub.CommandPath() + "'"}, true
		}
	}
	return kafkaFlag{}, false
}

// translatedLine collects a command line in our spelling.
type translatedLine struct {
	flags    []string
	operands map[string][]string
	// setBy has the spelling that has set each of our flags.
	setBy map[string]string
	// taken has the flags of Kafka's tools.
	taken []string
}

// translateKafkaFlags returns the command of a line, and the line with our spelling for the flags
// of Kafka's tools. A line without those is unchanged.
func translateKafkaFlags(root *cobra.Command, args []string) (*cobra.Command, []string, error) {
	c, rest, err := root.Find(args)
	if err != nil || slices.Contains(args, "--help") || slices.Contains(args, "-h") {
		return c, args, nil // cobra reports it
	}
	line := translatedLine{operands: map[string][]string{}, setBy: map[string]string{}}
	for len(rest) > 0 {
		rest, err = line.addNext(c, rest)
		if err != nil {
			return c, nil, err
		}
	}
	if len(line.taken) == 0 {
		return c, args, nil
	}
	// Kafka's tool commits nothing without --execute, so its flags alone must not either.
	executes, previews := slices.Contains(line.taken, "execute"), line.setBy["dry-run"] != ""
	if to := line.setBy["to"]; to != "" && to != "to" && !executes && !previews {
		return c, nil, usagef("--%s needs --execute or --dry-run, as in Kafka's tool; --to start, end, +N, -N or a time commits without that", to)
	}
	if executes && previews {
		return c, nil, usagef("--execute and --dry-run do not go together")
	}
	return c, slices.Concat(strings.Fields(c.CommandPath())[1:], line.flags, []string{"--"},
		line.operands["first"], line.operands[""], line.operands["last"]), nil
}

// addNext adds the first argument with its value, and returns the others.
func (l *translatedLine) addNext(c *cobra.Command, args []string) ([]string, error) {
	switch {
	case args[0] == "--":
		l.operands[""] = append(l.operands[""], args[1:]...)
		return nil, nil
	case len(args[0]) < 2 || args[0][0] != '-':
		l.operands[""] = append(l.operands[""], args[0])
		return args[1:], nil
	}
	long, isLong := strings.CutPrefix(args[0], "--")
	name, _, hasValue := strings.Cut(long, "=")
	own := c.Flags().Lookup(name)
	if !isLong {
		own = c.Flags().ShorthandLookup(args[0][1:2])
		name, hasValue = args[0][:2], len(args[0]) > 2
	}
	if own == nil {
		if k, found := findKafkaFlag(c, name); found {
			return l.addKafkaFlag(k, name, args)
		}
		l.flags = append(l.flags, args[0]) // cobra reports it
		return args[1:], nil
	}
	count := 1
	if !hasValue && own.NoOptDefVal == "" {
		count = 2
	}
	if count > len(args) {
		return nil, usagef("flag needs an argument: %s", args[0])
	}
	l.flags = append(l.flags, args[:count]...)
	return args[count:], l.set(own.Name, own.Name)
}

func (l *translatedLine) addKafkaFlag(k kafkaFlag, name string, args []string) ([]string, error) {
	_, given, hasValue := strings.Cut(args[0], "=")
	takesValue := k.operand != "" || strings.Contains(k.value, "%")
	args = args[1:]
	switch {
	case name[0] == '-':
		return nil, usagef("%s is a flag of kcat: %s", name, k.advice)
	case k.advice != "":
		return nil, usagef("--%s is a flag of Kafka's tools: %s", name, k.advice)
	case hasValue && !takesValue:
		return nil, usagef("--%s takes no value", name)
	case takesValue && !hasValue && (len(args) == 0 || strings.HasPrefix(args[0], "--")):
		return nil, usagef("flag needs an argument: --%s", name)
	case takesValue && !hasValue:
		given = args[0]
		args = args[1:]
	}
	l.taken = append(l.taken, name)
	if k.operand != "" {
		l.operands[k.operand] = append(l.operands[k.operand], given)
	}
	if k.flag == "" {
		return args, nil
	}
	value := strings.Replace(k.value, "%", given, 1)
	switch signed := strings.IndexAny(given, "+-") == 0; {
	case signed && k.ifSigned != "":
		return nil, usagef("--%s %s: %s", name, given, k.ifSigned)
	case signed && k.value == "+%":
		value = given
	}
	l.flags = append(l.flags, "--"+k.flag+"="+value)
	return args, l.set(k.flag, name)
}

// set refuses two spellings of one flag, of which the later would win in silence.
func (l *translatedLine) set(flag, spelling string) error {
	l.setBy[flag] = cmp.Or(l.setBy[flag], spelling)
	if l.setBy[flag] != spelling {
		return usagef("--%s and --%s do not go together", l.setBy[flag], spelling)
	}
	return nil
}
