package controller

import (
	"time"

	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The reports of all nodes share one sum, which waits for sumDelay. It waits for sumDelayEach more
// for each partition, which bounds its share of the controller's time.
const (
	sumDelay     = 100 * time.Millisecond
	sumDelayEach = 20 * time.Microsecond
)

// budgets adds up the stored bytes of budgets while this node leads the quorum.
type budgets struct {
	ledger metadata.SizeLedger
	// measured is the last result; nil before the first.
	measured *message.BudgetsMeasured
	isDue    bool // the timer for a sumDue runs
}

// sumDue is a message to self.
type sumDue struct{}

func (k *Controller) receiveForBudgets(c stage.Context) {
	b := &k.budgets
	if !k.leading {
		*b = budgets{}
	}
	switch m := c.Message().(type) {
	case *message.MeasureBudgets:
		if b.measured == nil {
			b.measured = &message.BudgetsMeasured{}
		}
		c.Answer(c.Caller(), b.measured)
	case *message.PartitionSizes:
		if !k.leading {
			return
		}
		b.ledger.Add(m, c.Now())
		if !b.isDue {
			b.isDue = true
			c.After(sumDelay+time.Duration(k.image.PartitionCount())*sumDelayEach, &sumDue{})
		}
	case *sumDue:
		b.isDue = false
		if k.leading {
			k.recordFullBudgets(c)
		}
	}
}

func (k *Controller) recordFullBudgets(c stage.Context) {
	sums := k.budgets.ledger.Sum(k.proposedImage, c.Now())
	k.budgets.measured = sums.Measured()
	d, _ := k.machine.Decide(k.proposedImage, k.store.nextIndex(), sums)
	for _, r := range d.Records {
		if r := r.(*message.ConfigRecord); r.Value != nil {
			c.Log().Warn("budget of bytes used up: its topics refuse records until some are deleted",
				"prefix", r.Name, "bytes", *r.Value)
		} else {
			c.Log().Info("budget has room again", "prefix", r.Name)
		}
	}
	if len(d.Records) > 0 {
		k.propose(c, d, request{})
	}
}
