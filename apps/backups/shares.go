package backups

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// The state of share groups is cut before the records. A record is finished only after it and its
// dead letter are committed, so both are in the cut if the state counts it as finished.

// addShares adds the state of share groups to a catalog. stored has the values of
// `__share_group_state`.
func addShares(catalog *backup.Catalog, s *snapshot, partitions map[message.PartitionID]*backup.Partition, stored storedValues) {
	for _, one := range s.sources {
		p := partitions[one.id]
		if p == nil || len(stored[one.id]) == 0 {
			continue
		}
		var warnings []string
		p.Shares, warnings = sharesOf(stored[one.id], p, one.UncleanEpoch)
		for _, w := range warnings {
			catalog.Warnings = append(catalog.Warnings, fmt.Sprintf("in %s, %s", one, w))
		}
	}
	if len(catalog.Selection) > 0 {
		catalog.Configs = settingsOfGroups(catalog.Configs, catalog.ShareGroups())
		warnOfLetters(catalog)
	}
}

// sharesOf returns the states of a partition's share groups, which know nothing of the offsets
// beyond the backup.
func sharesOf(values map[string][]byte, p *backup.Partition, uncleanEpoch int32) (shares []backup.Share, warnings []string) {
	queues, err := queuesOf(values)
	if err != nil {
		return nil, []string{"the state of share groups cannot be read, and is left out: " + err.Error()}
	}
	for i, q := range queues {
		if q.LeaderEpoch() < uncleanEpoch {
			warnings = append(warnings, fmt.Sprintf("the share group %s was not used since an unclean election, and gets all records again", q.Group()))
		}
		shares = append(shares, shareOf(q, uint64(i+1), keptOf(q, p.Tier.Start, p.Tier.End, uncleanEpoch)))
	}
	return shares, warnings
}

// shareOf returns a state up to an offset.
func shareOf(q *delivery.Queue, generation uint64, end int64) backup.Share {
	share := backup.Share{Group: q.Group()}
	for _, e := range q.Truncated(generation, end).Changes(nil) {
		share.Values = append(share.Values, backup.Value{Name: []byte(e.Name), Value: []byte(e.Value)})
	}
	return share
}

func queuesOf(values map[string][]byte) ([]*delivery.Queue, error) {
	var entries []message.StateEntry
	for _, name := range slices.Sorted(maps.Keys(values)) {
		entries = append(entries, message.StateEntry{Name: name, Value: string(values[name])})
	}
	queues, _, err := delivery.Restore(entries)
	return queues, err
}

// keptOf returns the offset below which a state counts for a copy of a log. The copy has no history
// of elections, by which its leader would find the offsets that have other records now.
func keptOf(q *delivery.Queue, start, end int64, uncleanEpoch int32) int64 {
	if q.LeaderEpoch() < uncleanEpoch {
		end = min(end, start)
	}
	return min(q.Frontier(), end)
}

func isOfGroup(c backup.Config) bool {
	return message.ResourceKind(c.ResourceType) == message.ResourceGroup
}

func settingsOfGroups(all []backup.Config, groups []string) []backup.Config {
	return filter(all, func(c backup.Config) bool { return isOfGroup(c) && slices.Contains(groups, c.Name) })
}

// warnOfLetters names the dead-letter topics that a partial backup lacks.
func warnOfLetters(catalog *backup.Catalog) {
	for _, c := range catalog.Configs {
		if topic := c.Values[setting.DeadLetterTopic]; topic != "" && catalog.Topic(topic) == nil {
			catalog.Warnings = append(catalog.Warnings, fmt.Sprintf("the dead letters of the share group %s are left out: they are in %s", c.Name, topic))
		}
	}
}
