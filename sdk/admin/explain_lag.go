package admin

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
)

const addConsumers = "Add consumers, up to one for each partition, or make them faster."

// growthCauses returns a cause if a group commits, but its lag only grows.
func growthCauses(backlog []*partitionBacklog) []Cause {
	growing := backlogWhere(backlog, func(b *partitionBacklog) bool {
		return b.throttle == nil && (b.verdict.Pace == progress.Growing || b.verdict.Pace == progress.FallingBehind)
	})
	if len(growing) == 0 {
		return nil
	}
	c := Cause{Reason: ReasonGrowingLag, isUnsure: true, Remedies: []Remedy{{Text: addConsumers + " After a burst it catches up by itself."}},
		Text: fmt.Sprintf("It commits, but its lag only grows in %s. It is %s there.", backlogText(growing), text.Plural(totalLag(growing), "record"))}
	for _, b := range growing {
		c.isUnsure = c.isUnsure && b.verdict.Pace == progress.Growing
		c.Evidence = append(c.Evidence, fmt.Sprintf("In %s the lag has grown by %s in %s.",
			b.partitionRef, text.Plural(b.measured.Growth, "record"), spanText(b.measured.Growing)))
	}
	return []Cause{c}
}

// lossCauses returns a cause if retention deletes records before a group reads them, or soon will.
func (in *inquiry) lossCauses(backlog []*partitionBacklog) []Cause {
	atRisk := backlogWhere(backlog, func(b *partitionBacklog) bool { return b.verdict.Loss != "" })
	if len(atRisk) == 0 {
		return nil
	}
	c := Cause{Reason: ReasonUnreadRecords, Text: "Retention will delete records in " + backlogText(atRisk) + " before it reads them."}
	if lost := backlogWhere(atRisk, func(b *partitionBacklog) bool { return b.verdict.Loss == progress.LosingRecords }); len(lost) > 0 {
		c.isLoss = true
		c.Text = "Records in " + backlogText(lost) + " were deleted before it had read them."
		atRisk = lost
	}
	for _, b := range atRisk {
		c.Evidence = append(c.Evidence, b.lossEvidence())
	}
	c.Remedies = []Remedy{in.keepLonger(atRisk[0]), {Text: addConsumers + " Restart consumers that have exited, and run batch jobs more often."}}
	if t := atRisk[0].throttle; t != nil {
		c.Evidence = append(c.Evidence, t.evidence())
		c.Remedies[1] = t.raise(in.Flags)
	}
	if slices.ContainsFunc(atRisk, (*partitionBacklog).risksSkip) {
		c.Remedies = slices.Insert(c.Remedies, 0, Remedy{Text: keepRemaining})
	}
	return []Cause{c}
}

func (b *partitionBacklog) lossEvidence() string {
	retention := progress.Retention(b.retention.number("retention.ms", -1))
	switch deleted := b.bounds.lagAt(b.committed).Deleted; {
	case deleted > 1:
		return fmt.Sprintf("In %s up to %s were deleted unread.", b.partitionRef, text.Plural(deleted, "record")) +
			b.skipRemark()
	case b.verdict.Loss == progress.LosingRecords:
		return fmt.Sprintf("In %s unread records were last deleted %s ago.", b.partitionRef, spanText(b.measured.Lost))
	case retention > 0 && b.verdict.Pace == progress.Paused:
		return fmt.Sprintf("%s keeps records for %s, and the group pauses for %s.", b.partitionRef, spanText(retention), spanText(b.offset.Pause))
	case retention > 0 && b.readableFor() > retention:
		return fmt.Sprintf("%s keeps records for %s, and one has waited for %s. "+
			"If nobody has set retention.ms, the group holds its records until a disk is short of space.",
			b.partitionRef, spanText(retention), spanText(b.readableFor()))
	case retention > 0 && b.readableFor() > retention/2:
		return fmt.Sprintf("%s keeps records for %s, and one has waited for %s.", b.partitionRef, spanText(retention), spanText(b.readableFor()))
	}
	return fmt.Sprintf("%s has reached retention.bytes, and %s of its %s are unread.", b.partitionRef, text.Count(b.lag()),
		text.Plural(b.bounds.end-b.bounds.start, "record"))
}

// keepLonger returns the step that raises the retention of a partition's topic.
func (in *inquiry) keepLonger(b *partitionBacklog) Remedy {
	const step, factor, limit = "Keep the records for longer, if the disks have room", 4, 1 << 60
	args := []string{"topic", b.topic}
	if millis := b.retention.number("retention.ms", -1); millis >= 0 && millis < limit {
		longer := slices.Max([]int64{millis, b.offset.Pause.Milliseconds(), (time.Hour / factor).Milliseconds()}) * factor
		args = append(args, "retention.ms="+strconv.FormatInt(longer, 10))
	}
	if bytes := b.retention.number("retention.bytes", -1); bytes > 0 && bytes < limit {
		args = append(args, "retention.bytes="+strconv.FormatInt(bytes*factor, 10))
	}
	if len(args) == 2 {
		return Remedy{Text: step + ": raise the topic's retention.ms and retention.bytes."}
	}
	return in.remedy(step+":", "config set", args)
}
