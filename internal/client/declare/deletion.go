package declare

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// NoteDeletion is called before a group is deleted, or its state in the topic of its name. If it is
// a queue with finished jobs, its settings get a note, for which [Queue] refuses to run them again.
//
// Other facts cannot tell a deleted queue from one whose creation is under way. The note has the
// topic's ID, so it ends with the topic. It has no effect while the group is subscribed.
//
// A deletion does not depend on the note, which needs feature level 7 and ALTER_CONFIGS on the
// group. Without it, Queue only warns.
func NoteDeletion(ctx context.Context, kafka *kgo.Client, names ...string) {
	c := cluster{kafka}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range names {
		request.Groups = append(request.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	response, err := request.RequestWith(ctx, kafka)
	for i := 0; err == nil && i < len(response.Groups); i++ {
		for _, t := range response.Groups[i].Topics {
			if t.Topic == response.Groups[i].GroupID {
				_ = c.noteFinished(ctx, t)
			}
		}
	}
}

func (c cluster) noteFinished(ctx context.Context, t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) error {
	// A job that has arrived since the lag was read counts as finished, which is the safe error.
	bounds, err := offsets.ListBounds(ctx, kadm.NewClient(c.kafka), false, t.Topic)
	if err != nil {
		return err
	}
	note := alteration{kind: kmsg.ConfigResourceTypeGroupConfig, name: t.Topic}
	for _, p := range t.Partitions {
		start, end := bounds.In(bounds.Start, p.Partition), bounds.In(bounds.End, p.Partition)
		isUnknown := p.ErrorCode != 0 || bounds.Problem(p.Partition) != nil
		hasGaps := p.Lag >= 0 && p.Lag < end-start
		if isUnknown || hasGaps || p.StartOffset > start {
			note.set = settings{protocol.QueueFinishedTopic: topicID(t.TopicID)}
		}
	}
	if note.set == nil {
		note.unset = []string{protocol.QueueFinishedTopic}
	}
	return c.alter(ctx, note, false)
}

// topicID returns an ID as commands print it.
func topicID(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// checkFinished refuses to subscribe a deleted queue to the jobs that it had finished.
func (p *plan) checkFinished(f *facts) error {
	if !p.subscribes || f.records == 0 || !f.own.is(protocol.QueueFinishedTopic, f.topic.id) {
		return nil
	}
	return refuse(kerr.PolicyViolation, "the queue %s was deleted, and its finished jobs would run again: "+
		"first run 'troupe queue reset %[1]s --topic %[1]s --to end' to skip the topic's %s, "+
		"or with '--to start' to run them all", p.Name, text.Plural(f.records, "record"))
}
