package backups

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// dropCopiedShareState leaves out `__share_group_state`, which the command of an earlier release
// copies like any topic. No cluster would take it.
func (r *restoration) dropCopiedShareState() {
	if r.catalog.Topic(message.ShareStateTopic) != nil {
		r.catalog.Topics = filter(r.catalog.Topics, func(t backup.Topic) bool { return t.Name != message.ShareStateTopic })
		r.warnf("an earlier release has made the backup, so share groups are left out: set their start with 'troupe queue reset'")
	}
}

// keepsGroups reports whether a topic gets the offsets and the states of its groups.
func (r *restoration) keepsGroups(t *target) bool {
	return r.wants(Groups) && t.Name == t.From && t.isWhole()
}

// shareGroups returns those whose state is restored.
func (r *restoration) shareGroups() []string {
	var kept backup.Metadata
	for _, t := range filter(r.targets, r.keepsGroups) {
		kept.Topics = append(kept.Topics, *t.saved)
	}
	return kept.ShareGroups()
}

func (r *restoration) listGroups(ctx context.Context) (listed kadm.ListedGroups, err error) {
	err = persist(ctx, r.Patience, func() (err error) {
		listed, err = kadm.NewClient(r.client).ListGroups(ctx)
		return adminError(err)
	})
	if err != nil {
		return nil, fmt.Errorf("the groups cannot be listed: %w", err)
	}
	return listed, nil
}

// checkShareGroups refuses a cluster with other groups under the share groups' names. Members are
// no obstacle, since they get nothing from a topic that is being restored.
func (r *restoration) checkShareGroups(ctx context.Context) error {
	groups := r.shareGroups()
	if len(groups) == 0 {
		return nil
	}
	listed, err := r.listGroups(ctx)
	taken := filter(groups, func(name string) bool {
		g, exists := listed[name]
		return exists && g.ProtocolType != "share"
	})
	if len(taken) > 0 {
		return fmt.Errorf("the cluster has groups of another type in place of the share groups %s: delete them, or use --skip groups", text.List(taken))
	}
	return err
}

// planShareSettings returns the settings of the share groups that a restore of single topics
// creates. Without them, delayed records would be delivered at once.
func (r *restoration) planShareSettings(ctx context.Context) ([]kmsg.IncrementalAlterConfigsRequestResource, error) {
	saved := settingsOfGroups(r.catalog.Configs, r.shareGroups())
	if len(saved) == 0 || !r.wants(Settings) {
		return nil, nil
	}
	listed, err := r.listGroups(ctx)
	saved = filter(saved, func(c backup.Config) bool { return listed[c.Name].Group == "" })
	if err != nil || len(saved) == 0 {
		return nil, err
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, c := range saved {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: c.Name})
	}
	var existing []backup.Config
	err = send(ctx, r, q, func(response *kmsg.DescribeConfigsResponse) (err error) {
		existing = nil
		for _, one := range response.Resources {
			err = cmp.Or(err, refusalError(one.ErrorCode, one.ErrorMessage))
			own := backup.Config{ResourceType: int8(one.ResourceType), Name: one.ResourceName, Values: map[string]string{}}
			for _, c := range one.Configs {
				if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
					own.Values[c.Name] = *c.Value
				}
			}
			existing = append(existing, own)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("the settings of share groups cannot be read, and --skip settings leaves them out: %w", err)
	}
	return r.missingSettings(saved, existing), nil
}

// saveShares stores the states of the partition's share groups, and creates these groups.
func (f *filler) saveShares(ctx context.Context) error {
	if !f.keepsGroups(f.target) {
		return nil
	}
	size := func(v backup.Value) int { return 32 + 2*(len(v.Name)+len(v.Value)) }
	for _, share := range f.saved.Partitions[f.index].Shares {
		for _, some := range append(chunks(share.Values, size), chunks(share.Level5, size)...) {
			s := &restoring.Share{Topic: f.Name, Source: f.source(), Partition: f.index, Share: backup.Share{Group: share.Group, Values: some}}
			if _, err := f.ask(ctx, restoring.Query{Share: s}); err != nil {
				return fmt.Errorf("the state of the share group %s: %w", share.Group, err)
			}
		}
	}
	return nil
}
