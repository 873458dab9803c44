package backups

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// planGroups returns the offsets in the unfinished topics that keep their names. A finished topic's
// groups may have gone on.
func (r *restoration) planGroups() (groups []backup.Group) {
	if !r.wants(Groups) {
		return nil
	}
	topics := map[string]bool{}
	for _, t := range r.targets {
		topics[t.Name] = r.keepsGroups(t)
	}
	for _, g := range r.catalog.Groups {
		if offsets := filter(g.Offsets, func(o backup.Offset) bool { return topics[o.Topic] }); len(offsets) > 0 {
			groups = append(groups, backup.Group{Name: g.Name, Offsets: offsets})
		}
	}
	r.result.Counts[Groups] = len(groups) + len(r.shareGroups())
	return groups
}

// checkGroups refuses the groups that lack offsets and have members, since only members may commit
// then.
func (r *restoration) checkGroups(ctx context.Context, groups []backup.Group) error {
	if len(groups) == 0 {
		return nil
	}
	listed, err := r.listGroups(ctx)
	if err != nil {
		return err
	}
	var running []string
	for _, g := range groups {
		if state := listed[g.Name].State; state == "" || state == "Empty" || state == "Dead" {
			continue
		}
		has, err := r.hasOffsets(ctx, g)
		if err != nil {
			return fmt.Errorf("the offsets of the group %s: %w", g.Name, err)
		}
		if !has {
			running = append(running, g.Name)
		}
	}
	return membersError(running...)
}

func membersError(groups ...string) error {
	const remedy = "stop them and run the command again, or leave out offsets with --skip groups"
	switch len(groups) {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("the group %s has members: %s", groups[0], remedy)
	}
	return fmt.Errorf("the groups %s have members: %s", text.List(groups), remedy)
}

// hasOffsets reports whether an earlier run has committed all offsets of a group.
func (r *restoration) hasOffsets(ctx context.Context, g backup.Group) (bool, error) {
	if slices.ContainsFunc(g.Offsets, func(o backup.Offset) bool { return !r.cluster.Topics[o.Topic].Restoring }) {
		return false, nil
	}
	ids, err := r.findTopicIDs(ctx, []backup.Group{g})
	if err != nil {
		return false, err
	}
	var missing kadm.Offsets
	err = persist(ctx, r.Patience, func() (err error) {
		missing, err = r.missingOffsets(ctx, g, ids)
		return err
	})
	return len(missing) == 0, err
}

// findTopicIDs returns the ids of the topics that checkpoints name.
func (r *restoration) findTopicIDs(ctx context.Context, groups []backup.Group) (map[string]topicIDs, error) {
	ids := map[string]topicIDs{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			if _, known := ids[o.Topic]; known || !bytes.HasPrefix(o.Metadata, []byte(offsets.CheckpointPrefix)) {
				continue
			}
			err := persist(ctx, r.Patience, func() error {
				t, err := r.describe(ctx, o.Topic)
				if err == nil {
					ids[o.Topic] = topicIDs{r.catalog.Topic(o.Topic).PublicID(), t.TopicID}
				}
				return err
			})
			if err != nil {
				return nil, fmt.Errorf("%s: %w", o.Topic, err)
			}
		}
	}
	return ids, nil
}

// commitGroups runs before the records are copied, so that a member which joins meanwhile finds its
// offsets.
func (r *restoration) commitGroups(ctx context.Context, groups []backup.Group) error {
	ids, err := r.findTopicIDs(ctx, groups)
	if err != nil {
		return err
	}
	return inParallel(ctx, len(groups), r.Parallel, func(ctx context.Context, _, i int) error {
		err := persist(ctx, r.Patience, func() error { return r.commitGroup(ctx, groups[i], ids) })
		if errors.Is(err, kerr.UnknownMemberID) {
			return membersError(groups[i].Name)
		}
		if err != nil {
			return fmt.Errorf("the offsets of the group %s: %w", groups[i].Name, err)
		}
		return nil
	})
}

// commitGroup commits the offsets that the group lacks. It may have members once it has all.
func (r *restoration) commitGroup(ctx context.Context, g backup.Group, ids map[string]topicIDs) error {
	missing, err := r.missingOffsets(ctx, g, ids)
	if len(missing) == 0 {
		return err
	}
	return adminError(kadm.NewClient(r.client).CommitAllOffsets(ctx, g.Name, missing))
}

func (r *restoration) missingOffsets(ctx context.Context, g backup.Group, ids map[string]topicIDs) (missing kadm.Offsets, err error) {
	has, err := kadm.NewClient(r.client).FetchOffsets(ctx, g.Name)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, adminError(err)
	}
	for _, o := range g.Offsets {
		metadata := RebindCheckpoint(string(o.Metadata), ids[o.Topic].saved, ids[o.Topic].restored)
		if found, ok := has.Lookup(o.Topic, o.Partition); !ok || found.Err != nil || found.At != o.Offset || found.Metadata != metadata {
			missing.Add(kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.Offset, LeaderEpoch: -1, Metadata: metadata})
		}
	}
	return missing, nil
}

// adminError classifies an error of package kadm. One without a code is one of the network.
func adminError(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return classify(code)
	}
	if err != nil {
		return transient{err}
	}
	return nil
}

// topicIDs are those of a topic in the backup and in the cluster, which uses no id twice.
type topicIDs struct{ saved, restored message.TopicID }

// RebindCheckpoint gives an offset's metadata the topic's new id, if it is a checkpoint of package
// sdk. With the old id, the group would take the topic for a new one and read it from the start.
func RebindCheckpoint(metadata string, old, next message.TopicID) string {
	encoded, ours := strings.CutPrefix(metadata, offsets.CheckpointPrefix)
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	if !ours || err != nil {
		return metadata
	}
	return offsets.CheckpointPrefix + base64.RawURLEncoding.EncodeToString(bytes.Replace(data, old[:], next[:], 1))
}
