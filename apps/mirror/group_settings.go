package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

var errSettingsHidden = errors.New("its settings are not copied: the mirror's user lacks the right DescribeConfigs on the group at the source")

// groupSettings copies the settings of groups from cuts. It follows them by difference, so a change
// here stays until the source changes the same setting, or until another conductor begins.
type groupSettings struct {
	*link
	// copied has the source's settings that need no change here, by group.
	copied map[string]map[string]string
	// refused has why this cluster does not take some of those, by group and name.
	refused map[string]map[string]error
	// retries are the groups whose refused settings are tried again.
	retries map[string]bool
}

func (s *groupSettings) forgetRefusals() {
	s.retries = map[string]bool{}
	for group := range s.refused {
		s.retries[group] = true
	}
}

// refusal returns one error for all refused settings of a group; nil if there are none.
func (s *groupSettings) refusal(group string) error {
	var clauses []string
	for _, name := range sortedKeys(s.refused[group]) {
		why := strings.TrimSuffix(s.refused[group][name].Error(), ".")
		clauses = append(clauses, "its setting "+name+" is not copied: "+why)
	}
	if len(clauses) == 0 {
		return nil
	}
	return errors.New(strings.Join(clauses, "; "))
}

// withRefused adds the changes that were refused earlier.
func (s *groupSettings) withRefused(group string, changes []settingChange, wanted map[string]string) []settingChange {
	for _, name := range sortedKeys(s.refused[group]) {
		change := settingChange{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
		if value, stays := wanted[name]; stays {
			change = settingChange{Name: name, Value: &value}
		}
		if !slices.ContainsFunc(changes, func(c settingChange) bool { return c.Name == name }) {
			changes = append(changes, change)
		}
	}
	return changes
}

// sync returns the groups that lack settings for good, also with an error that can pass.
func (s *groupSettings) sync(ctx context.Context, img *image.Image, cut *mirroring.Cut,
	follows, mayDelete func(group string) bool) (map[string]error, error) {
	if s.copied == nil {
		s.copied = map[string]map[string]string{}
		s.refused = map[string]map[string]error{}
	}
	source, problems := s.sourceSettings(img, cut), map[string]error{}
	for group, wanted := range source {
		before, isCopied := s.copied[group]
		switch {
		case !follows(group):
			continue
		case wanted == nil:
			problems[group] = errSettingsHidden
			continue
		case len(wanted) == 0 && len(before) > 0 && !mayDelete(group):
			continue
		case !isCopied || s.retries[group] || !maps.Equal(before, wanted):
			own := img.Config(message.ResourceGroup, group)
			if !isCopied && s.Failback { // its own settings are from before the failover
				before = own
			}
			changes := s.withRefused(group, settingChanges(own, before, wanted), wanted)
			if err := s.alter(ctx, group, changes); err != nil {
				return problems, fmt.Errorf("the settings of the group %s: %w", group, err)
			}
			s.copied[group] = wanted
			delete(s.retries, group)
		}
		problems[group] = s.refusal(group)
	}
	return problems, nil
}

// sourceSettings also has the groups that have no settings at the source, and may have some here.
func (s *groupSettings) sourceSettings(img *image.Image, cut *mirroring.Cut) map[string]map[string]string {
	source, none := map[string]map[string]string{}, map[string]string{}
	for group := range s.copied {
		source[group] = none
	}
	add := func(group string) {
		if s.Failback && len(img.Config(message.ResourceGroup, group)) > 0 {
			source[group] = none
		}
	}
	for _, g := range cut.Groups {
		add(g.Name)
	}
	for _, t := range cut.Topics {
		for _, p := range t.Partitions {
			for _, state := range p.States {
				add(state.Group)
			}
		}
	}
	for _, g := range cut.GroupSettings {
		source[g.Group] = setting.WithoutEdition(s.renameAuthors(g.Values), protocol.FloorLevel)
	}
	return source
}

type settingChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// settingChanges returns what a group with its own settings needs after the source's have changed.
// It sets all that have changed, since own may not show the last change yet.
func settingChanges(own, before, wanted map[string]string) (changes []settingChange) {
	for _, name := range sortedKeys(wanted) {
		was, had := before[name]
		if here, has := own[name]; had && was != wanted[name] || !had && (before != nil || !has || here != wanted[name]) {
			changes = append(changes, settingChange{Name: name, Value: new(wanted[name])})
		}
	}
	for _, name := range sortedKeys(before) {
		if _, stays := wanted[name]; !stays {
			changes = append(changes, settingChange{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
	}
	return changes
}

func isRefusedSetting(err error) bool {
	return fault.IsOneOf(err, kerr.InvalidConfig, kerr.InvalidRequest, kerr.PolicyViolation)
}

// alter makes all changes that this cluster allows, and notes the refusal of any other.
func (s *groupSettings) alter(ctx context.Context, group string, changes []settingChange) error {
	err := s.local.alterGroup(ctx, group, changes)
	if err == nil {
		delete(s.refused, group)
	}
	if !isRefusedSetting(err) {
		return err
	}
	refused := map[string]error{}
	for i, change := range changes {
		err := s.local.alterGroup(ctx, group, changes[i:i+1])
		if isRefusedSetting(err) {
			refused[change.Name] = err
		} else if err != nil {
			return err
		}
	}
	s.refused[group] = refused
	return nil
}

func (c *cluster) alterGroup(ctx context.Context, group string, changes []settingChange) error {
	if len(changes) == 0 {
		return nil
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, Configs: changes}}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := q.RequestWith(ctx, c.kafka.SeedBrokers()[0])
	if err != nil {
		return err
	}
	if len(r.Resources) != 1 {
		return errors.New("the node has not answered for the group")
	}
	return fault.OfResponse(r.Resources[0].ErrorCode, r.Resources[0].ErrorMessage)
}
