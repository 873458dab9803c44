package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// inherit takes the chains of the cluster's newest draft or backup that has all its topics.
func (c *creation) inherit(ctx context.Context) error {
	if c.Full {
		return nil
	}
	base, folder, err := c.findBase()
	if base == nil {
		return err
	}
	c.resumed = folder == backup.Drafts
	for _, t := range base.Topics {
		for i, p := range t.Partitions {
			origin := folder
			if p.Tier != (logview.Tier{}) && folder == backup.Drafts {
				origin = backup.Finished // see draft
			}
			c.copies[message.PartitionID{Topic: t.ID, Index: int32(i)}] = logCopy{chain: p.Chain, origin: origin}
		}
	}
	c.objects, err = remote.ObjectSizes(ctx, c.store)
	if err != nil {
		return err
	}
	damaged, err := markedObjects(ctx, c.store)
	for _, name := range damaged {
		delete(c.objects, name)
	}
	return err
}

// findBase also notes the drafts that this backup supersedes.
func (c *creation) findBase() (base *backup.Catalog, from backup.Folder, err error) {
	finished, err := backup.Finished.List(c.store)
	if err != nil {
		return nil, "", err
	}
	drafts, err := backup.Drafts.List(c.store)
	if err != nil {
		return nil, "", err
	}
	ids := map[backup.Folder][]string{backup.Finished: finished, backup.Drafts: filter(drafts, func(id string) bool { return !isSpent(id, finished) })}
	for _, folder := range []backup.Folder{backup.Drafts, backup.Finished} {
		for _, id := range slices.Backward(ids[folder]) {
			found, err := folder.Read(c.store, id)
			if err != nil && !isUnreadable(err) {
				return nil, "", err
			}
			if err != nil || found.Cluster != c.cluster {
				continue
			}
			if !slices.Equal(found.Selection, c.selection) && (folder == backup.Drafts || len(found.Selection) > 0) {
				continue
			}
			if base == nil || found.Time.After(base.Time) {
				base, from = found, folder
			}
			if folder == backup.Finished {
				break
			}
			c.drafts = append(c.drafts, id)
		}
	}
	return base, from, nil
}

// isSpent reports whether a draft is of a finished backup, whose key was not allowed to delete it.
func isSpent(draft string, finished []string) bool {
	id, _, _ := strings.Cut(draft, ".")
	return slices.Contains(finished, id)
}

// isUnreadable reports whether an error is that of a catalog, and not of the store.
func isUnreadable(err error) bool {
	return errors.Is(err, backup.ErrNotFound) || errors.Is(err, backup.ErrDamaged) || errors.Is(err, backup.ErrFormat)
}

// catalog describes the copies of a round that has missed nothing.
func (c *creation) catalog(s *snapshot) (*backup.Catalog, error) {
	catalog := &backup.Catalog{ID: c.id, Time: s.time.UTC(), Selection: c.selection, Metadata: s.metadata.Saved, Warnings: s.metadata.Warnings}
	byID, byName := map[message.PartitionID]*backup.Partition{}, map[string][]backup.Partition{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range s.metadata.Topics {
		if stage := cut.StageOf(t.Name); stage != cut.Records && stage != cut.Schemas {
			continue
		}
		partitions := make([]backup.Partition, len(t.Partitions))
		for i, p := range t.Partitions {
			id := message.PartitionID{Topic: t.ID, Index: int32(i)}
			partitions[i] = backup.Partition{LeaderEpoch: p.LeaderEpoch, Tier: c.copies[id].closed, Chain: c.copies[id].chain}
			partitions[i].Chain.PurgeLimit = max(partitions[i].Chain.PurgeLimit, partitions[i].Chain.Tier.End)
			byID[id] = &partitions[i]
		}
		byName[t.Name] = partitions
		catalog.Topics = append(catalog.Topics,
			backup.Topic{Name: t.Name, ID: t.ID, OtherID: t.OtherID, ReplicationFactor: t.ReplicationFactor,
				Configs: t.Configs, Partitions: partitions})
	}
	find := func(topic string, index int32) *backup.Partition {
		if index < 0 || int(index) >= len(byName[topic]) {
			return nil
		}
		return &byName[topic][index]
	}
	stored, err := readProgress(s, c.tables, find)
	if err != nil {
		return nil, err
	}
	for id, p := range byID {
		p.StreamState = stored.streams[id]
	}
	addShares(catalog, s, byID, stored.shares)
	catalog.Groups = sortedGroups(stored.groups)
	return catalog, nil
}

// draft has only the chains. Those that are still as a finished backup had them have a Tier too.
func (c *creation) draft() *backup.Catalog {
	c.draftNumber++
	draft := &backup.Catalog{ID: fmt.Sprintf("%s.%d", c.id, c.draftNumber), Time: time.Now().UTC(), Selection: c.selection}
	draft.Cluster = c.cluster
	topics := map[message.TopicID][]backup.Partition{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, l := range c.copies {
		all := topics[id.Topic]
		all = append(all, make([]backup.Partition, max(int(id.Index)+1-len(all), 0))...)
		all[id.Index].Chain = l.chain
		if l.origin == backup.Finished {
			all[id.Index].Tier = l.chain.Tier
		}
		topics[id.Topic] = all
	}
	for id, partitions := range topics {
		draft.Topics = append(draft.Topics, backup.Topic{ID: id, Partitions: partitions})
	}
	return draft
}

func (c *creation) writeDraft(h *hold) error {
	copied := c.copied.Load()
	if copied == c.draftedAt {
		return nil
	}
	draft := c.draft()
	if err := c.publish(backup.Drafts, draft, h); err != nil {
		return fmt.Errorf("the progress is not saved: %w", err)
	}
	c.draftedAt = copied
	c.drafts = append(c.drafts, draft.ID)
	return nil
}

// publish writes a pin and then its catalog, and deletes the drafts before it. The hold must have
// lasted until the pin is there.
func (c *creation) publish(folder backup.Folder, catalog *backup.Catalog, h *hold) error {
	var pin remote.Pin
	for _, t := range catalog.Topics {
		for _, p := range t.Partitions {
			if tier := pinned(p); tier.HasRecords() {
				pin.Tiers = append(pin.Tiers, tier)
			}
		}
	}
	if err := c.store.Put(remote.PinPrefix+catalog.ID, remote.EncodePin(pin)); err != nil {
		return err
	}
	if err := h.renew(); err != nil {
		return err
	}
	if err := folder.Write(c.store, catalog); err != nil {
		return err
	}
	for _, id := range c.drafts {
		if backup.Drafts.Delete(c.store, id) == nil {
			_ = c.store.Delete(remote.PinPrefix + id) // or else a prune deletes both
		}
	}
	c.drafts = nil
	return nil
}

// pinned returns the tier that has all objects of a partition in a catalog or a draft.
func pinned(p backup.Partition) logview.Tier {
	if p.Tier.HasRecords() {
		return p.Tier
	}
	return p.Chain.Tier
}
