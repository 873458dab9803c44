package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/message"
)

// A node with a schema registry creates `_schemas` when it starts, and whenever it misses it. So a
// restore replaces this one topic if it has never had a record.

// hasUnusedSchemas reports whether `_schemas` has never had a record.
func (r *restoration) hasUnusedSchemas(ctx context.Context) (unused bool, err error) {
	err = persist(ctx, r.Patience, func() error {
		ends, err := kadm.NewClient(r.client).ListEndOffsets(ctx, message.SchemasTopic)
		if err == nil {
			err = ends.Error()
		}
		unused = len(ends[message.SchemasTopic]) > 0
		ends.Each(func(end kadm.ListedOffset) { unused = unused && end.Offset == 0 })
		return adminError(err)
	})
	return unused, err
}

// replaceSchemas begins the restore of `_schemas` in place of an unused one.
func (r *restoration) replaceSchemas(ctx context.Context, t *target) error {
	return persist(ctx, r.Patience, func() error {
		err := r.begin(ctx, []*target{t}, false)
		if !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		unused, err := r.hasUnusedSchemas(ctx)
		if err != nil {
			return err
		}
		if !unused {
			return fmt.Errorf("%s has got a schema meanwhile: stop the clients, delete the topic and run the command again", t.Name)
		}
		if _, err := kadm.NewClient(r.client).DeleteTopic(ctx, t.Name); err != nil {
			return adminError(err)
		}
		return transientf("the registry keeps creating %s: stop its clients", t.Name)
	})
}
