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
		l, err := d.list(ctx, p, nil, recall{})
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
