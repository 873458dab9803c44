package mirror

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
)

// streamPlan is what a promotion would do to the streams of a mirror. It never changes.
type streamPlan struct {
	// basis is a hash of all that the plan depends on.
	basis uint64
	// releases take the subjects from streams that others have replaced.
	releases []message.MirrorTopicChange
	// refusals has, by topic, why the controller would refuse it after those.
	refusals map[string]string
}

func valuesOf(entries []message.ConfigEntry) map[string]string {
	all := make(map[string]string, len(entries))
	for _, e := range entries {
		all[e.Name] = *e.Value
	}
	return all
}

// copiedStreams returns the copies that become streams with their promotion.
func copiedStreams(img *image.Image, mirror string) (all []*image.Topic) {
	for t := range img.TopicsOfMirror(mirror) {
		if t.IsMirrored() && len(t.Mirror.Settings) > 0 && config.IsStream(valuesOf(t.Mirror.Settings)) {
			all = append(all, t)
		}
	}
	return all
}

// planStreams returns the plan from before unless its basis has changed, since a rehearsal copies
// the metadata and compares all pairs of streams.
func (l *link) planStreams(img *image.Image, o *observation, before streamPlan) (streamPlan, error) {
	var streams []readiness.Stream
	basis := fnv.New64a()
	for _, t := range copiedStreams(img, l.name) {
		source := valuesOf(t.Mirror.Settings)
		one := readiness.Stream{Name: t.Name, Subjects: setting.Subjects(source["nats.subjects"]),
			IsDeleted: o.isDeleted(t) || !l.selectsTopic(t.Name), SeenMillis: t.Mirror.CompleteMillis}
		streams = append(streams, one)
		fmt.Fprintln(basis, t.ID, len(t.Partitions), one.IsDeleted, source, img.Config(message.ResourceTopic, t.Name))
	}
	if len(streams) == 0 {
		return streamPlan{}, nil
	}
	var inUse []string
	for _, own := range img.Configured(message.ResourceTopic) {
		inUse = append(inUse, setting.Subjects(own["nats.subjects"])...)
	}
	fmt.Fprintln(basis, img.Level(), inUse)
	if basis.Sum64() == before.basis {
		return before, nil
	}
	r, err := l.rehearse(img)
	if err != nil {
		return before, err
	}
	plan, replaced := streamPlan{basis: basis.Sum64()}, readiness.Replaced(streams, inUse)
	for _, name := range sortedKeys(replaced) {
		if change := keepSubjects(img.Topic(name), replaced[name]); r.alter(change) == "" {
			plan.releases = append(plan.releases, change)
		}
	}
	plan.refusals = r.promoteStreams()
	return plan, nil
}

// keepSubjects returns the change after which a stream captures only some of its subjects. It pins
// the prefix of the keys, so the stored messages keep their subjects.
func keepSubjects(t *image.Topic, subjects []string) message.MirrorTopicChange {
	next := valuesOf(t.Mirror.Settings)
	prefix := setting.KeyPrefix(next["nats.prefix"], next["nats.subjects"], next["nats.stream"])
	next["nats.prefix"] = cmp.Or(string(prefix), setting.NoPrefix)
	next["nats.subjects"] = setting.JoinSubjects(subjects)
	if len(subjects) == 0 {
		delete(next, "nats.subjects")
	}
	change := message.MirrorTopicChange{Op: message.MirrorFollow, Name: t.Name, ID: t.ID}
	for _, name := range sortedKeys(next) {
		change.Settings = append(change.Settings, message.ConfigEntry{Name: name, Value: new(next[name])})
	}
	return change
}

// releaseSubjects takes their subjects from a job's streams that were replaced, and returns a note
// for each. It must come before the mirror ends.
func (s *standby) releaseSubjects(ctx context.Context, named selection, isDry bool) (outcomes []string, err error) {
	plan, _ := s.replanStreams(true) // the watcher reports the error, and a failover goes on
	var changes []message.MirrorTopicChange
	for _, change := range plan.releases {
		if named.isWhole() || matchesAny(named.topics, change.Name) {
			changes = append(changes, change)
			outcomes = append(outcomes, "The stream "+change.Name+" keeps its messages, "+
				"but not the subjects that another stream has taken over.")
		}
	}
	if isDry {
		return outcomes, nil
	}
	problems, err := s.local.alterTopics(ctx, s.definition, changes)
	for _, p := range problems {
		if !isRefusal(p) {
			err = cmp.Or(err, problemError(p))
		}
	}
	return outcomes, err
}
