package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// chooseBackup prefers the backup of an unfinished restore to one that was made since.
func (r *restoration) chooseBackup(ctx context.Context) (err error) {
	id := cmp.Or(r.ID, Latest)
	r.catalog, err = findCovering(r.store, id, slices.Collect(maps.Values(r.Topics)))
	if err != nil {
		return err
	}
	if err := r.readStatus(ctx, ""); err != nil || id != Latest {
		return err
	}
	isResumed := false
	for _, name := range slices.Sorted(maps.Keys(r.cluster.Topics)) {
		t := r.cluster.Topics[name]
		if !t.Restoring || len(r.Topics) > 0 && r.Topics[name] == "" {
			continue
		}
		isResumed = true
		if begun, _, _ := strings.Cut(t.Source, "/"); begun != r.catalog.ID {
			r.catalog, err = Find(r.store, begun)
			if err != nil {
				return fmt.Errorf("%s is being restored from another backup, so name that one's URL or delete the topic: %w", name, err)
			}
			return nil
		}
	}
	if isResumed {
		return nil
	}
	return r.checkOtherClusters()
}

// readStatus asks for the state of the cluster. A node reads its object store only if a backup is
// named, or if it waits for a restore to take that store over.
func (r *restoration) readStatus(ctx context.Context, backup string) error {
	reply, err := r.ask(ctx, restoring.Query{Status: &restoring.Status{Backup: backup}})
	if err == nil && reply.Cluster == nil {
		err = errors.New("the broker has sent no status")
	}
	r.cluster = reply.Cluster
	return err
}

// chosen returns the topics of a backup that the options name.
func chosen(c *backup.Catalog, topics map[string]string) []backup.Topic {
	names := slices.Collect(maps.Values(topics))
	return filter(c.Topics, func(t backup.Topic) bool { return len(names) == 0 || slices.Contains(names, t.Name) })
}

// findInClusterStore asks whether topics can take over the backup's objects. It leaves the
// cluster's store alone unless the claims show that the backup is there, since that store may be
// down.
func (r *restoration) findInClusterStore(ctx context.Context) error {
	isTiered := func(t backup.Topic) bool { return setting.AsksForTiering(t.Configs) }
	if !r.cluster.HasStore || !setting.AsksForTiering(r.Configs) && !slices.ContainsFunc(chosen(r.catalog, r.Topics), isTiered) {
		return nil
	}
	claims, err := objstore.ReadClaims(r.store)
	if err != nil || claims.Holder() == "" {
		return err
	}
	var m kadm.Metadata
	err = persist(ctx, r.Patience, func() (err error) {
		m, err = kadm.NewClient(r.client).BrokerMetadata(ctx)
		return adminError(err)
	})
	if err != nil || claims.Holder() != m.Cluster && claims.Holder() != r.cluster.TakeOverFrom {
		return err
	}
	return r.readStatus(ctx, r.catalog.ID)
}

// checkOtherClusters compares the newest backup with the newest one of each other cluster that has
// records. A scheduled job goes on against the replacement of a lost cluster, before its restore.
func (r *restoration) checkOtherClusters() error {
	ids, err := backup.Finished.List(r.store)
	if err != nil {
		return err
	}
	compared := map[string]bool{}
	for _, id := range slices.Backward(ids) {
		if id == r.catalog.ID {
			continue
		}
		other, err := backup.Finished.Read(r.store, id)
		switch {
		case err != nil && !isUnreadable(err):
			return err
		case err != nil || other.Cluster == r.catalog.Cluster || compared[summarize(other).series()] || summarize(other).Bytes == 0:
			continue
		}
		compared[summarize(other).series()] = true
		lacked, isDoubtful := compareBackups(chosen(r.catalog, r.Topics), chosen(other, r.Topics))
		if isDoubtful {
			return fmt.Errorf("the newest backup, %s, has fewer records than %s of another cluster, which has %s: name one with --id",
				r.catalog.ID, other.ID, text.List(lacked))
		}
		if lacked != nil {
			r.warnf("the newest backup, %s, lacks the records of %s in %s, which is of another cluster: --id chooses that one",
				r.catalog.ID, text.List(lacked), other.ID)
		}
	}
	return nil
}

// compareBackups returns the topics with records that only the other cluster has. The newest backup
// is doubtful if it is the smaller one, and its cluster was not restored from the other: restored
// topics keep their ids.
func compareBackups(newest, other []backup.Topic) (lacked []string, isDoubtful bool) {
	ids, surplus, descends := map[message.TopicID]bool{}, int64(0), false
	for _, t := range newest {
		ids[t.ID] = true
		surplus += t.Bytes()
	}
	for _, t := range other {
		surplus -= t.Bytes()
		descends = descends || ids[t.ID]
		if !ids[t.ID] && t.Bytes() > 0 {
			lacked = append(lacked, t.Name)
		}
	}
	return lacked, !descends && surplus < 0
}
