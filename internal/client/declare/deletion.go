package declare

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// topicID returns an ID as commands print it.
func topicID(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// checkFinished refuses to subscribe a deleted queue to the jobs that it had finished. The
// broker has marked it, since other facts cannot tell it from a queue whose creation is under way.
func (p *plan) checkFinished(f *facts) error {
	if !p.subscribes || f.records == 0 || !f.own.is(protocol.QueueFinishedTopic, f.topic.id) {
		return nil
	}
	return refuse(kerr.PolicyViolation, "the queue %s was deleted, and its finished jobs would run again: "+
		"first run 'troupe queue reset %[1]s --topic %[1]s --to end' to skip the topic's %s, "+
		"or with '--to start' to run them all", p.Name, text.Plural(f.records, "record"))
}
