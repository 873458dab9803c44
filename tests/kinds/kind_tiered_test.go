//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// tieredTopic is a plain topic whose records leave the disk as soon as they are uploaded.
type tieredTopic struct{ plainTopic }

func newTieredTopic(s *site) workload {
	w := newWriter(s, "tiered", 1, "remote.storage.enable=true", "local.retention.ms=1")
	return &tieredTopic{plainTopic{writer: w}}
}

// check reads only when the newest record has left the disk.
func (t *tieredTopic) check(ctx context.Context) error {
	starts, err := kadm.NewClient(t.site.admin).ListLocalLogStartOffsets(ctx, t.topic)
	if err := cmp.Or(err, starts.Error()); err != nil {
		return err
	}
	owed := t.ledger.owed()
	newest := t.written[owed[len(owed)-1]]
	if start := starts[t.topic][newest.Partition].Offset; start <= newest.Offset {
		return fmt.Errorf("the offsets %d to %d of partition %d stay on disk", start, newest.Offset, newest.Partition)
	}
	return t.plainTopic.check(ctx)
}
