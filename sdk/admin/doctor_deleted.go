package admin

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// purgeCommand returns the command that purges the deleted topic with an alias, and no other.
func purgeCommand(alias string) text.Command {
	name, id, _ := protocol.SplitAlias(alias)
	return text.Command{Name: "troupe topic delete", Args: []string{name}, Flags: []string{"--purge", "--id", id}}
}

func (f *clusterFacts) purgeCommands(aliases []string) (commands []string) {
	for _, alias := range aliases[:min(len(aliases), evidenceLinesMax)] {
		commands = append(commands, purgeCommand(alias).With(f.flags...).String())
	}
	return commands
}

// deletedWithoutLeader returns the finding about such partitions, if there are any.
func (f *clusterFacts) deletedWithoutLeader(set partitionSet) []Finding {
	if len(set) == 0 {
		return nil
	}
	return []Finding{{Kind: FindingNoLeader, Severity: SeverityWarning, Topics: set.topics(),
		Summary:  set.sentence("of a deleted topic has no leader", "of deleted topics have no leader"),
		Evidence: []string{"No replica is certain to have all records, so an undelete may not bring them back."},
		Remedy:   "If you need the topic, undelete it and run the doctor again. Otherwise purge it:",
		Commands: f.purgeCommands(set.topics())}}
}

// deletedOn returns the deleted topics on a node, the largest first, and their sum.
func (f *clusterFacts) deletedOn(id int32) (topics []topicUsage, sum int64) {
	topics, _ = f.usageOn(id)
	topics = slices.DeleteFunc(topics, func(u topicUsage) bool { return !protocol.IsAlias(u.topic) })
	for _, u := range topics {
		sum += u.bytes
	}
	return topics, sum
}

// withPurge adds the commands that purge the largest deleted topics of a node, if those matter for
// its disk. That is the first remedy, since it costs no records that clients can read.
func (f *clusterFacts) withPurge(found Finding, d logDir) (_ Finding, matters bool) {
	topics, sum := f.deletedOn(found.Nodes[0])
	if sum == 0 || sum < (d.size-d.free)/10 {
		return found, false
	}
	var aliases []string
	for _, u := range topics {
		if len(aliases) == 0 || u.bytes >= sum/10 {
			aliases = append(aliases, u.topic)
		}
	}
	found.Topics = append(found.Topics, aliases...)
	found.Remedy += fmt.Sprintf(" Or purge deleted topics, which take %s there; they can then no longer be undeleted:",
		text.Bytes(sum))
	found.Commands = f.purgeCommands(aliases)
	return found, true
}

// topicInWords returns a name, or "the deleted topic NAME" for an alias.
func topicInWords(topic string) string {
	if name, _, isDeleted := protocol.SplitAlias(topic); isDeleted {
		return "the deleted topic " + name
	}
	return topic
}
