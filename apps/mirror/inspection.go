package mirror

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

// inspection has what the source withholds from a mirror, or this cluster cannot take, although no
// request for the copies fails. It never changes.
type inspection struct {
	// at is zero if there has been none.
	at                       time.Time
	hiddenTopics             []string
	unreadable, hiddenGroups map[string]bool
	// refused has, by topic, a clause for each setting that the copy needs and does not get.
	refused map[string][]string
}

func (t *topic) mayRead() bool {
	return t.operations < 0 || t.operations&(1<<kmsg.ACLOperationRead) != 0
}

func (l *link) inspect(ctx context.Context, img *image.Image) (inspection, error) {
	found := inspection{at: time.Now(), unreadable: map[string]bool{}, hiddenGroups: map[string]bool{},
		refused: map[string][]string{}}
	source, err := l.source.describe(ctx, true)
	if err != nil {
		return found, err
	}
	var names []string
	for _, t := range l.selected(source) {
		names = append(names, t.name)
		if !t.mayRead() {
			found.unreadable[t.name] = true
		}
	}
	settings, err := l.source.settings(ctx, names, img.Layers(l.node.ID, l.node.Static), img.Level())
	if err != nil {
		return found, err
	}
	for name, one := range settings {
		for _, clause := range one.leftBehind {
			if isNeeded(clause) {
				found.refused[name] = append(found.refused[name], "it lacks the setting "+clause)
			}
		}
	}
	listed, _ := l.source.groups(ctx) // the copying of offsets reports the error
	groups := slices.DeleteFunc(sortedKeys(listed), func(name string) bool { return !l.selectsGroup(name) })
	_, failed := l.source.committed(ctx, groups, false)
	for name, err := range failed {
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			found.hiddenGroups[name] = true
		}
	}
	found.hiddenTopics, err = l.findHidden(ctx, source)
	return found, err
}

// isNeeded reports whether clients would miss a setting that is left behind. They do not miss one
// that is about the source's nodes, its tiers or its vendor.
func isNeeded(clause string) bool {
	return strings.Contains(clause, ": it needs feature level") || strings.Contains(clause, ": Troupe does not allow")
}

// findHidden returns the selected names in the filter and in the source's ACLs that the mirror's
// user may not describe. No source reveals whether such a topic exists.
func (l *link) findHidden(ctx context.Context, source *listing) ([]string, error) {
	names, visible := slices.Clone(l.Topics), sortedKeys(source.topics)
	acls, _ := l.sourceACLs(ctx) // without them, only the filter has names
	for _, a := range acls {
		next, _ := slices.BinarySearch(visible, a.Name)
		if a.ResourceType == kmsg.ACLResourceTypeTopic && (next == len(visible) || !a.AppliesTo(visible[next])) {
			names = append(names, a.Name)
		}
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return strings.Contains(name, "*") || source.topics[name] != nil || !l.selectsTopic(name)
	})
	if len(names) == 0 {
		return nil, nil
	}
	asked, err := l.source.describe(ctx, false, names...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool { return !isHidden(asked.topics[name]) }), nil
}

func isHidden(t *topic) bool { return t != nil && errors.Is(t.err, kerr.TopicAuthorizationFailed) }
