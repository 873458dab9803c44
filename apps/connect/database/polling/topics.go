package polling

import (
	"context"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// withTopics lets a takeover compare the topics of these classes.
func (all dialects) withTopics(classes []connect.JavaClass) []connect.JavaClass {
	for i := range classes {
		classes[i].Topics = all.listTopics
	}
	return classes
}

func (all dialects) listTopics(ctx context.Context, t *connect.Task) (topics []string, err error) {
	o, err := newOptions(t)
	if err != nil {
		return nil, err
	}
	db, err := all.dial(ctx, t)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	relations, err := o.list(ctx, db)
	for _, r := range relations {
		topics = append(topics, o.topic(r.Table))
	}
	return topics, err
}
