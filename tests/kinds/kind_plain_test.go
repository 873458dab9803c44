//go:build integration

package kinds

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// plainTopic writes to its first and its last partition in turn.
type plainTopic struct {
	*writer
	// wasPresent has, for each acknowledged ID, whether the check at checkedAt has found it.
	wasPresent map[int]bool
	checkedAt  time.Time
}

func newPlainTopic(s *site) workload {
	return &plainTopic{writer: newWriter(s, "plain", 2, "retention.ms=-1")}
}

func (p *plainTopic) step(ctx context.Context) error {
	return p.write(ctx, &kgo.Record{Partition: p.lastPartition(ctx) * int32(len(p.written)%2)})
}

// check also requires that a setback decides once which records it loses.
func (p *plainTopic) check(ctx context.Context) error {
	records, err := p.read(ctx)
	if err != nil {
		return err
	}
	ids := idsOf(records)
	if err := p.ledger.exactlyOnce(ids); err != nil {
		return err
	}
	isPresent := map[int]bool{}
	for id := range p.written {
		isPresent[id] = slices.Contains(ids, id)
		switch was, isKnown := p.wasPresent[id]; {
		case isKnown && !was && isPresent[id]:
			return final{fmt.Errorf("the lost record %d has returned", id)}
		case was && !isPresent[id] && !p.site.mayHaveUndone(p.checkedAt, p.checkedAt):
			return fmt.Errorf("record %d had survived a setback, and is missing now", id)
		}
	}
	p.wasPresent = isPresent
	p.checkedAt = time.Now()
	return nil
}

func (p *plainTopic) plantLoss(ctx context.Context) error {
	return p.deleteThrough(ctx, p.written[p.ledger.owed()[0]])
}
