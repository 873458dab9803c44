package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	// observeTimeout is how long the source may take for a status.
	observeTimeout = 3 * time.Second
	// completeInterval is how often the metadata gets the time of which a copy is complete.
	completeInterval = time.Minute
	// rateWindow is the time over which rates are measured.
	rateWindow = 10 * time.Second
	// producersInterval is how often the transactional IDs of the source are listed.
	producersInterval = 10 * time.Second
)

// observation is both clusters at one moment. It never changes.
type observation struct {
	at time.Time
	// sourceErr is why the source's topics and ends are those of an earlier observation.
	sourceErr error
	// topics is nil if the source has never answered. It has an error for one that is hidden or gone.
	topics map[string]*topic
	ends   map[partition]int64
	// endsErr is why some ends are those of an earlier observation.
	endsErr  error
	progress progress
	// recreated has the records of the topics that have replaced those of some copies.
	recreated map[string]int64
	// complete has, by topic, a time of which the copy has all records.
	complete map[message.TopicID]time.Time
}

// sample is a point of a mirror's rates.
type sample struct {
	at          time.Time
	lag, copied int64
}

// watcher observes both clusters, and derives the status.
type watcher struct {
	*link
	topics  *topicSync
	groups  *groupSync
	cuts    *cutSync
	standby *standby
	wake    chan struct{}
	// producersAt is when watch has last listed the source's producers.
	producersAt time.Time

	mu      sync.Mutex
	seen    *observation
	samples []sample
	// producers has the transactional IDs of the source by producer id. It is replaced, never changed.
	producers map[int64]string
}

func newWatcher(l *link, topics *topicSync, groups *groupSync, cuts *cutSync) *watcher {
	w := &watcher{link: l, topics: topics, groups: groups, cuts: cuts, wake: make(chan struct{}, 1),
		seen: &observation{}}
	w.standby = &standby{link: l, watcher: w, wake: make(chan struct{}, 1)}
	return w
}

func (w *watcher) last() *observation {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen
}

// watch makes one round.
func (w *watcher) watch(ctx context.Context, m *image.Mirror) error {
	_, planErr := w.standby.replanStreams(false) // first, since clients wait only for the observation
	w.report(ctx, "the streams are not checked", planErr)
	wasDown := w.last().sourceErr != nil
	o, img := w.observe(ctx, m.State != message.MirrorFailedOver)
	if wasDown && o.sourceErr == nil {
		delay.Wake(w.standby.wake)
	}
	if img == nil || m.State >= message.MirrorFailedOver {
		return nil
	}
	w.report(ctx, "the source does not answer", o.sourceErr)
	if !w.hasCuts && o.sourceErr == nil && time.Since(w.producersAt) > producersInterval {
		w.producersAt = time.Now()
		w.listProducers(ctx)
	}
	var changes []message.MirrorTopicChange
	for t := range img.TopicsOfMirror(w.name) {
		complete, interval := o.complete[t.ID], completeInterval
		if life := tombstoneLife(t, img.Layers(w.node.ID, w.node.Static)); life >= 0 {
			interval = min(interval, life/4)
		}
		if t.IsMirrored() && !complete.IsZero() && (!t.Mirror.CaughtUp || complete.UnixMilli()-t.Mirror.CompleteMillis > interval.Milliseconds()) {
			changes = append(changes, message.MirrorTopicChange{Op: message.MirrorComplete, Name: t.Name, ID: t.ID, CompleteMillis: complete.UnixMilli()})
		}
	}
	_, err := w.local.alterTopics(ctx, w.definition, changes) // a topic that refuses it is gone
	return err
}

// listProducers is for the report of a failover. Kafka 2.8 cannot list them.
func (w *watcher) listProducers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	listed, err := w.source.admin().ListTransactions(ctx, nil, nil)
	if err != nil {
		return
	}
	producers := make(map[int64]string, len(listed))
	for id, x := range listed {
		producers[x.ProducerID] = id
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producers = producers
}

func (w *watcher) transactionalID(producer int64) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.producers[producer]
}

// observeHere is observe without the source.
func (w *watcher) observeHere(ctx context.Context) (*observation, *image.Image) {
	return w.observe(ctx, false)
}

// observe reads the source first, so that no lag is overstated. It also returns the metadata from
// afterwards, which is nil without the mirror.
func (w *watcher) observe(ctx context.Context, withSource bool) (*observation, *image.Image) {
	before := w.last()
	o := &observation{at: time.Now(), sourceErr: errNotAsked, topics: before.topics, ends: before.ends, complete: map[message.TopicID]time.Time{}}
	o.recreated = before.recreated
	img, m := w.mirror()
	if m != nil && withSource {
		w.readSource(ctx, img, o)
		img, m = w.mirror()
	}
	if m == nil {
		return o, nil
	}
	o.progress = w.readProgress(ctx, img, false)
	s := sample{at: o.at}
	for t := range img.TopicsOfMirror(w.name) {
		if !t.IsMirrored() {
			continue
		}
		if complete := o.completeAt(t); complete.After(before.complete[t.ID]) || !t.Mirror.CaughtUp {
			o.complete[t.ID] = complete
		} else {
			o.complete[t.ID] = before.complete[t.ID]
		}
		for i := range int32(len(t.Partitions)) {
			r, earlier := o.progress[t.PartitionID(i)], before.progress[t.PartitionID(i)]
			s.lag += max(o.sourceEnd(t, i)-max(r.End, 0), 0)
			if r.LeaderEpoch == earlier.LeaderEpoch && !before.at.IsZero() {
				s.copied += max(r.Bytes-earlier.Bytes, 0)
			}
		}
	}
	if withSource || m.State == message.MirrorFailedOver {
		w.keep(o, s)
	}
	return o, img
}

var (
	errNotAsked = errors.New("it is no longer asked")
	errNoQuorum = errors.New("its node has no contact with a metadata quorum, so its offsets may be outdated")
)

func (w *watcher) keep(o *observation, s sample) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o.at.Before(w.seen.at) {
		return
	}
	w.seen = o
	w.samples = append(w.samples, s)
	for len(w.samples) > 2 && s.at.Sub(w.samples[1].at) > rateWindow {
		w.samples = w.samples[1:]
	}
}

// readSource asks for the topics by name, which distinguishes a deleted one from a hidden one.
func (w *watcher) readSource(ctx context.Context, img *image.Image, o *observation) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	names := []string{}
	for t := range img.TopicsOfMirror(w.name) {
		names = append(names, t.Name)
	}
	var listed *listing
	listed, o.sourceErr = w.source.describe(ctx, false, names...)
	if o.sourceErr == nil && listed.isOutdated {
		o.sourceErr = errNoQuorum
	}
	if o.sourceErr != nil {
		return
	}
	var present []*topic
	for t := range img.TopicsOfMirror(w.name) {
		if source := listed.topics[t.Name]; source != nil && sameTopic(t.Mirror, source.id) {
			present = append(present, source)
		}
	}
	ends, err := w.source.offsets(ctx, highWatermark, partitionsOf(present...))
	for _, p := range partitionsOf(present...) {
		if _, isNew := ends[p]; !isNew {
			ends[p] = -1 - known(o.ends[p])
		}
	}
	o.topics = listed.topics
	o.ends = ends
	o.endsErr = err
	o.recreated = w.countRecreated(ctx, img, o)
}

// known decodes an end of an observation. One that is from an earlier observation is below zero.
func known(end int64) int64 { return max(end, -1-end) }

// sourceEnd returns the highest end that the source is known to have had.
func (o *observation) sourceEnd(t *image.Topic, index int32) int64 {
	return max(known(o.ends[partition{t.Name, index}]), o.progress[t.PartitionID(index)].SourceEnd)
}

// isCurrent reports whether the source's end of a partition was read for this observation.
func (o *observation) isCurrent(t *image.Topic, index int32) bool {
	end, isListed := o.ends[partition{t.Name, index}]
	return o.sourceErr == nil && isListed && end >= 0
}

// isDeleted reports whether the source no longer has a topic.
func (o *observation) isDeleted(t *image.Topic) bool {
	source := o.topics[t.Name]
	return source != nil && errors.Is(source.err, kerr.UnknownTopicOrPartition)
}

// completeAt returns a time of which the logs of a copy have all records; zero if none is known.
func (o *observation) completeAt(t *image.Topic) time.Time {
	complete := o.at
	for i := range int32(len(t.Partitions)) {
		switch r := o.progress[t.PartitionID(i)]; {
		case r.Confirmed && o.isCurrent(t, i) && r.End >= o.ends[partition{t.Name, i}]:
		case r.CompleteMillis == 0:
			return time.Time{}
		case r.CompleteMillis < complete.UnixMilli():
			complete = time.UnixMilli(r.CompleteMillis)
		}
	}
	return complete
}

// readableSince returns a time of which readers have all records of a copy; zero if there is none.
func (w *watcher) readableSince(o *observation, m *image.Mirror, t *image.Topic) time.Time {
	millis := max(o.complete[t.ID].UnixMilli(), 0)
	if t.Mirror.CaughtUp {
		millis = max(millis, t.Mirror.CompleteMillis)
	}
	if m.HasCuts && t.Mirror.Stopped == "" {
		millis = w.cuts.millisOf(m, t.Name)
	}
	if millis <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

var states = map[message.MirrorState]protocol.MirrorState{message.MirrorRunning: protocol.MirrorCopying, message.MirrorPaused: protocol.MirrorPaused,
	message.MirrorFailedOver: protocol.MirrorFailedOver, message.MirrorPromoted: protocol.MirrorPromoted}

// statusFromMetadata returns the part of a status that needs no observation.
func statusFromMetadata(img *image.Image, m *image.Mirror, d *definition) protocol.MirrorStatus {
	s := protocol.MirrorStatus{Name: m.Name, State: states[m.State], Source: d.Source["bootstrap.servers"], SourceCluster: m.SourceCluster,
		HasCuts: m.HasCuts, BytesPerSecondMax: d.BytesPerSecond, Topics: []protocol.MirrorTopicStatus{}, Groups: []protocol.MirrorGroupStatus{}}
	for t := range img.TopicsOfMirror(m.Name) {
		one := protocol.MirrorTopicStatus{Name: t.Name, State: protocol.MirrorCopying, IsCopy: true, Partitions: len(t.Partitions), Problem: t.Mirror.Stopped}
		switch {
		case t.Mirror.Promoted:
			one.State = protocol.MirrorPromoted
		case t.Mirror.Stopped != "":
			one.State = protocol.MirrorStopped
		case m.State == message.MirrorPaused:
			one.State = protocol.MirrorPaused
		}
		s.Topics = append(s.Topics, one)
	}
	s.Ends = promotedEnds(img, m.Name)
	return s
}

// status returns the last one, and has a new one taken.
func (w *watcher) status(img *image.Image, m *image.Mirror) protocol.MirrorStatus {
	delay.Wake(w.wake)
	s, o := statusFromMetadata(img, m, w.definition), w.last()
	conflicts, outdated := w.topics.lastProblems()
	s.At = o.at
	if o.sourceErr != nil && m.State != message.MirrorFailedOver {
		s.SourceError = o.sourceErr.Error()
	} else {
		s.Problems = w.lastingProblems()
	}
	for i := range s.Topics {
		one := &s.Topics[i]
		w.addLag(one, o, m, img.Topic(one.Name))
		one.Problem = cmp.Or(one.Problem, outdated[one.Name], o.progress.missedIn(img.Topic(one.Name)))
		s.AwaitingCut += o.progress.beyondCut(img.Topic(one.Name))
		s.LagRecords += one.LagRecords
		s.LagSeconds = max(s.LagSeconds, one.LagSeconds)
		if one.State == protocol.MirrorLeftOut { // its age is no lag of the mirror
			one.LagSeconds = w.leftOutSeconds(o, m, img.Topic(one.Name))
		}
	}
	for name, c := range conflicts {
		if m.State < message.MirrorFailedOver && w.copyOf(img, name) == nil {
			s.Topics = append(s.Topics, protocol.MirrorTopicStatus{Name: name, State: protocol.MirrorStopped, Partitions: c.partitions, Problem: c.reason})
		}
	}
	slices.SortFunc(s.Topics, func(a, b protocol.MirrorTopicStatus) int { return strings.Compare(a.Name, b.Name) })
	s.Groups = w.groupStatus(m)
	s.Gaps = w.standby.gaps(img, m).Report()
	s.BytesPerSecond, s.SecondsLeft = w.rates(s.LagRecords)
	s.MeasuredSeconds = w.measuredSeconds()
	return s
}

func (w *watcher) addLag(s *protocol.MirrorTopicStatus, o *observation, m *image.Mirror, t *image.Topic) {
	if t.IsMirrored() && t.Mirror.Stopped == "" && o.isDeleted(t) {
		s.State = protocol.MirrorSourceDeleted
		return
	}
	if w.isLeftOut(t) {
		s.State = protocol.MirrorLeftOut
		return
	}
	isCurrent, oldest := true, o.at.UnixMilli()
	for i := range int32(len(t.Partitions)) {
		end, _ := o.progress.readableEnd(t, i)
		r, lag := o.progress[t.PartitionID(i)], max(o.sourceEnd(t, i)-end, 0)
		if t.Mirror.Promoted {
			s.LateRecords += lag
			continue
		}
		s.LagRecords += lag
		isCurrent = isCurrent && o.isCurrent(t, i)
		if lag > 0 {
			oldest = min(oldest, cmp.Or(max(r.LastMillis, 0), t.Mirror.CompleteMillis, oldest))
		}
		if r.Error != "" && s.Problem == "" {
			s.Problem = fmt.Sprintf("partition %d: %s", i, r.Error)
		}
	}
	if t.IsMirrored() && o.isRecreated(t) {
		s.LagRecords = o.recreated[t.Name]
	}
	if source := o.topics[t.Name]; source != nil && source.err != nil && t.IsMirrored() {
		s.Problem = cmp.Or(s.Problem, "the source: "+source.err.Error())
	}
	if m.State == message.MirrorFailedOver {
		s.LateRecords = 0
	}
	if t.IsMirrored() && (s.LagRecords > 0 || !isCurrent) && !o.at.IsZero() {
		since := w.readableSince(o, m, t)
		if since.IsZero() { // it is as old as the last record that was copied
			since = time.UnixMilli(oldest)
		}
		s.LagSeconds = float64(max(o.at.Sub(since).Milliseconds(), 0)) / 1000
	}
}

func (w *watcher) groupStatus(m *image.Mirror) []protocol.MirrorGroupStatus {
	state, all := w.groups.last(), []protocol.MirrorGroupStatus{}
	names := slices.AppendSeq(slices.Clone(m.MovedGroups), maps.Keys(state.atSource))
	if state.atSource == nil && m.State == message.MirrorFailedOver {
		names = append(names, w.storedGroups(m)...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		g := protocol.MirrorGroupStatus{Name: name, State: protocol.MirrorCopying, AtSource: state.atSource[name]}
		if hasMoved(m, name) || m.State == message.MirrorFailedOver {
			g.State = protocol.MirrorPromoted
		} else if err := cmp.Or(state.failed[name], w.cuts.state.problem(name)); err != nil {
			g.Problem = err.Error()
		} else if slices.Contains(state.ahead, name) {
			g.Problem = aheadProblem
		}
		all = append(all, g)
	}
	return all
}

// measuredSeconds returns the time over which rates are measured.
func (w *watcher) measuredSeconds() float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.samples) == 0 {
		return 0
	}
	return w.samples[len(w.samples)-1].at.Sub(w.samples[0].at).Seconds()
}

// rates returns the recent bytes a second, and the seconds until a lag is gone.
func (w *watcher) rates(lag int64) (bytesPerSecond int64, secondsLeft float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if lag > 0 {
		secondsLeft = -1
	}
	if len(w.samples) < 2 {
		return 0, secondsLeft
	}
	first, last := w.samples[0], w.samples[len(w.samples)-1]
	seconds, copied := max(last.at.Sub(first.at).Seconds(), 0.1), int64(0)
	for _, s := range w.samples[1:] {
		copied += s.copied
	}
	if lag > 0 && last.lag < first.lag {
		secondsLeft = float64(last.lag) / float64(first.lag-last.lag) * seconds
	}
	return int64(float64(copied) / seconds), secondsLeft
}
