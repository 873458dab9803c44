package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// After an unclean election, other records can have offsets that a group has already committed. So
// an offset from before such an election is compared with the log before it is fetched. It moves
// back to where the log of that time and the present one diverge, if it is beyond that.
//
//	FetchOffsets ─▶ FindEpochStart ─▶ partition ─▶ EpochStartFound ─▶ record, OffsetsFetched

const findEpochStartTimeout = 3 * time.Second

// heldFetch is a FetchOffsets that may wait for partitions and their leaders.
type heldFetch struct {
	from    Caller
	request *message.FetchOffsets
	// unanswered counts its offsetChecks and watches without an answer.
	unanswered int
	failed     bool
	// isWatched is set once the watches for first fetches and the log starts were asked for.
	isWatched bool
}

// offsetCheck is the comparison of one offset with its log.
type offsetCheck struct {
	fetch *heldFetch
	at    groupPartition
	// order identifies the commit.
	order int64
	// uncleanEpoch is that of the partition's last unclean election.
	uncleanEpoch int32
}

// checkAndFetchOffsets answers a FetchOffsets once its offsets are compared with their logs.
func (k *committedOffsets) checkAndFetchOffsets(fetch *heldFetch) {
	m := fetch.request
	reader := offsetReader{committedOffsets: k, group: cmp.Or(k.byName[m.Group], &Group{}), request: m}
	answer := reader.fetchOffsets()
	if !fetch.isWatched {
		fetch.isWatched = true
		reader.watchFirstFetches(fetch, answer)
		reader.findLogStarts(fetch, answer)
	}
	for _, t := range answer.Topics {
		for _, f := range t.Offsets {
			if f.Offset > 0 {
				k.checkOffset(fetch, groupPartition{m.Group, t.Topic, f.Partition})
			}
		}
	}
	if fetch.unanswered == 0 {
		k.reply(fetch.from, answer)
	}
}

// checkOffset asks the partition's leader, if the offset needs that. A partition without a leader
// does not hold up the group's other partitions.
func (k *committedOffsets) checkOffset(fetch *heldFetch, at groupPartition) {
	id, p := k.cluster.Partition(at.topic, at.partition)
	if p == nil || p.Leader == message.NoNode {
		return
	}
	is, last := k.byName[at.group].offsets[at.topic][at.partition], p.Unclean.Last().LeaderEpoch
	// Many clients commit no leader epoch, or always 0. So only a high one proves anything.
	first := slices.IndexFunc(p.Unclean, func(e message.UncleanElection) bool {
		return is.commitTime <= e.Millis && max(is.leaderEpoch, is.checkedEpoch) < e.LeaderEpoch
	})
	if first < 0 {
		return
	}
	fetch.unanswered++
	k.effects.Asks = append(k.effects.Asks, brain.Ask{Ref: offsetCheck{fetch, at, is.order, last},
		To: message.PartitionAt(p.Leader, id), Timeout: findEpochStartTimeout,
		Message: &message.FindEpochStart{Epoch: p.Unclean[first].LeaderEpoch, LeaderEpoch: p.LeaderEpoch}})
}

// epochStartFound handles a partition's answer.
func (k *committedOffsets) epochStartFound(check offsetCheck, answer any) {
	fetch := check.fetch
	if m, _ := answer.(*message.EpochStartFound); m != nil && m.Code == message.OK {
		k.rewindOffset(check, m.Offset)
	} else {
		fetch.failed = true
	}
	k.continueFetch(fetch)
}

// continueFetch counts an answer for which a fetch has waited.
func (k *committedOffsets) continueFetch(fetch *heldFetch) {
	fetch.unanswered--
	switch {
	case fetch.unanswered > 0:
	case fetch.failed:
		k.reply(fetch.from, &message.OffsetsFetched{Code: message.CoordinatorLoadInProgress})
	default:
		k.checkAndFetchOffsets(fetch)
	}
}

// rewindOffset moves an offset back to end, unless it was committed again meanwhile.
func (k *committedOffsets) rewindOffset(check offsetCheck, end int64) {
	at := check.at
	o := k.byName[at.group]
	if o == nil {
		return
	}
	is, there := o.offsets[at.topic][at.partition]
	if !there || is.order != check.order {
		return
	}
	is.checkedEpoch = max(is.checkedEpoch, check.uncleanEpoch)
	if is.offset > end {
		k.effects.Warnings = append(k.effects.Warnings, brain.Warning{
			Text:       "committed offset moved back: the log has lost records in an unclean election or a recovery",
			Attributes: []any{"group", at.group, "topic", at.topic, "partition", at.partition, "from", is.offset, "to", end}})
		is.offset = end
		is.leaderEpoch = -1
		// In a replay the record would win over the offset of an open transaction.
		if k.txns.unstable[at] == 0 {
			k.addRecord(offsetRecord(at.group, at.topic, at.partition, &is))
		}
	}
	o.setOffset(at.topic, at.partition, is)
}
