package node

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// budgetNames has the name of each plan.Limit in reports and metrics.
var budgetNames = map[plan.Limit]vitals.Budget{
	plan.BytesLimit:      vitals.BytesBudget,
	plan.OperationsLimit: vitals.OperationsBudget,
}

// diskSaturation returns nil unless the disk has just been at its limit. An idle disk publishes
// nothing, so its last saturation expires. img may be nil.
func diskSaturation(s plan.Saturation, img *image.Image, now time.Time) *vitals.Saturation {
	if s.Limit == plan.NoLimit || now.Sub(s.End) > plan.SaturationSpan*3/2 {
		return nil
	}
	found := &vitals.Saturation{Budget: budgetNames[s.Limit], Bytes: s.Rate.Bytes,
		Operations: s.Rate.Operations, Wait: s.Wait}
	if img == nil {
		return found
	}
	for _, use := range s.Topics {
		if t := img.TopicByID(use.Topic); t != nil {
			found.Topics = append(found.Topics, vitals.TopicShare{Topic: t.Name, Share: use.Share})
		}
	}
	return found
}
