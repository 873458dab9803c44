package mirror

import (
	"context"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// hiddenTopics marks the topics that a source withholds from its cuts, so that no copy reaches such
// a cut. A cut lacks a hidden topic just like a deleted one, and release 0.4.0 leaves out the
// states of an unreadable topic without saying so.
type hiddenTopics struct {
	link *link
	// gone are the copies whose deletion the source has confirmed.
	gone map[message.TopicID]bool
}

func topicsByName(cut *mirroring.Cut) map[string]*mirroring.CutTopic {
	if cut == nil {
		return nil
	}
	all := make(map[string]*mirroring.CutTopic, len(cut.Topics))
	for i, t := range cut.Topics {
		all[t.Name] = &cut.Topics[i]
	}
	return all
}

func hasStates(t *mirroring.CutTopic) bool {
	return t.HidesStates ||
		slices.ContainsFunc(t.Partitions, func(p mirroring.CutPartition) bool { return len(p.States) > 0 })
}

// mark sends no request unless something is missing from the cut. The one before may be nil.
func (h *hiddenTopics) mark(ctx context.Context, cut, before *mirroring.Cut) error {
	img := h.link.node.Image()
	if img == nil {
		return errImageBehind
	}
	now, earlier := topicsByName(cut), topicsByName(before)
	names := h.suspects(img, now, earlier)
	if len(names) == 0 {
		return nil
	}
	source, err := h.link.source.describe(ctx, true, names...)
	if err != nil {
		return err
	}
	var hidden []mirroring.CutTopic
	for _, name := range names {
		switch t, at := img.Topic(name), source.topics[name]; {
		case now[name] != nil:
			now[name].HidesStates = isHidden(at) || (at != nil && at.err == nil && !at.mayRead())
		case isGoneAt(source, t):
			h.gone[t.ID] = true
		case isHidden(at) || earlier[name] != nil: // any other is newer than the cut
			hidden = append(hidden, mirroring.CutTopic{Name: name, ID: t.Mirror.SourceID, HidesStates: true})
		}
	}
	cut.Topics = append(cut.Topics, hidden...)
	return nil
}

// suspects returns the copies that a cut lacks, or whose states it may have lost.
func (h *hiddenTopics) suspects(img *image.Image, now, earlier map[string]*mirroring.CutTopic) (names []string) {
	maps.DeleteFunc(h.gone, func(id message.TopicID, _ bool) bool {
		t := img.TopicByID(id)
		return t == nil || now[t.Name] != nil
	})
	storesStates := img.Topic(message.ShareStateTopic) != nil || img.Topic(message.StreamStateTopic) != nil
	for t := range img.TopicsOfMirror(h.link.name) {
		switch is, was := now[t.Name], earlier[t.Name]; {
		case !isCopying(t), h.gone[t.ID], is != nil && hasStates(is):
		case is == nil, storesStates && (was == nil || hasStates(was)):
			names = append(names, t.Name)
		}
	}
	return names
}
