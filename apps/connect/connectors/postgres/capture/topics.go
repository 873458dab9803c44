package capture

import (
	"context"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// listTopics is [connect.JavaClass.Topics].
func listTopics(ctx context.Context, t *connect.Task) (topics []string, err error) {
	err = visit(ctx, t, func(d *database) error {
		p, err := d.findPublication(ctx)
		if err != nil {
			return err
		}
		l, err := d.list(ctx, p, false)
		if err != nil {
			return err
		}
		topics = append(d.OtherTopics(), d.Prefix+".message")
		for _, table := range l.captured {
			topics = append(topics, d.TopicName(d.Prefix, table.Schema, table.Name))
		}
		return nil
	})
	return topics, err
}

// checkTopics fails if two tables map to one topic. topic.collisions=warn passes only the
// collisions that topic.delimiter causes, since no release has accepted the others.
func (o *options) checkTopics(names [][2]string) error {
	err := o.CheckTopicNames(names)
	if err == nil || o.Text("topic.collisions") != "warn" {
		return err
	}
	dotted := make([][2]string, len(names))
	for i, name := range names {
		dotted[i][1] = name[0] + "." + name[1]
	}
	if o.CheckTopicNames(dotted) != nil {
		return err
	}
	if o.report != nil {
		o.report("shared topic", err.Error())
	}
	return nil
}
