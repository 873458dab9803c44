package mirror

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// leftOutReason begins the reason for which a copy outside of the filters is stopped.
const leftOutReason = "the mirror's filters leave it out"

// isLeftOut reports whether a topic is a copy that the filters no longer select.
func (d *definition) isLeftOut(t *image.Topic) bool { return t.IsMirrored() && !d.selectsTopic(t.Name) }

// setFilters changes a definition that is not in use yet, and returns the copies that it leaves
// out.
func (d *definition) setFilters(img *image.Image, f protocol.MirrorFilters) (leftOut []string, err error) {
	if img.Mirror(d.name).State >= message.MirrorFailedOver {
		return nil, fmt.Errorf("the mirror %s has ended: create another one", d.name)
	}
	if err := checkPatterns(f.Topics, f.ExcludeTopics, f.Groups, f.ExcludeGroups); err != nil {
		return nil, err
	}
	replace := func(list *[]string, next []string) {
		if next != nil {
			*list = next
		}
	}
	replace(&d.Topics, f.Topics)
	replace(&d.ExcludeTopics, f.ExcludeTopics)
	replace(&d.Groups, f.Groups)
	replace(&d.ExcludeGroups, f.ExcludeGroups)
	for t := range img.TopicsOfMirror(d.name) {
		if d.isLeftOut(t) {
			leftOut = append(leftOut, t.Name)
		}
	}
	return leftOut, nil
}

// followFilters stops the copies that have left the filters, and resumes those that are back.
func (l *link) followFilters(ctx context.Context) error {
	img, m := l.mirror()
	if !l.describes(m) {
		return nil
	}
	var changes []message.MirrorTopicChange
	for t := range img.TopicsOfMirror(l.name) {
		if l.isLeftOut(t) == strings.HasPrefix(t.Mirror.Stopped, leftOutReason) {
			continue
		}
		change := message.MirrorTopicChange{Op: message.MirrorStop, Name: t.Name, ID: t.ID}
		if l.isLeftOut(t) {
			change.Stopped = fmt.Sprintf("%s. To remove the copy, run `troupe topic delete %s` here; "+
				"to make it writable, run `troupe mirror failover %s --topic %[2]s`", leftOutReason, t.Name, l.name)
			change.Stopped += backupFirst(t.Name)
		}
		changes = append(changes, change)
	}
	_, err := l.local.alterTopics(ctx, l.definition, changes) // the next round repeats what is refused
	return err
}
