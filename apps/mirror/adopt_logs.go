package mirror

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/rejoin"
)

// overtakenTriesMax bounds the comparisons of a topic whose log start keeps moving.
const overtakenTriesMax = 5

// compareLogs returns the facts of each partition of a topic here. It begins again if records are
// deleted while it reads, as a work queue's are all the time.
func (d *adopter) compareLogs(ctx context.Context, t *topic, local *image.Topic) ([]rejoin.Facts, error) {
	for tries := 1; ; tries++ {
		all, err := d.compareLogsOnce(ctx, t, local)
		if !errors.Is(err, kerr.OffsetOutOfRange) || tries == overtakenTriesMax {
			return all, err
		}
	}
}

func (d *adopter) compareLogsOnce(ctx context.Context, t *topic, local *image.Topic) ([]rejoin.Facts, error) {
	all, err := d.recordedFacts(ctx, t, local)
	if err != nil {
		return nil, err
	}
	here, err := d.link.local.sides(ctx, t.name)
	if err != nil || len(here) != len(all) {
		return nil, errors.Join(err, errors.New("the partitions here cannot be read"))
	}
	source, err := d.link.source.sides(ctx, t.name)
	if err != nil || len(source) < len(here) {
		return nil, errors.Join(err, errors.New("the source's partitions cannot be read"))
	}
	var unexpired map[partition]int64
	if slices.ContainsFunc(here, func(s side) bool { return s.start > source[s.index].start }) {
		unexpired, err = d.link.unexpiredStarts(ctx, t.name)
	}
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) { // the survey names that right
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(comparisonsMax)
	for i := range all {
		f := &all[i]
		f.Here = rejoin.Log{Start: here[i].start, End: here[i].end}
		f.Source = rejoin.Log{Start: source[i].start, End: source[i].end}
		f.Unexpired = unexpired[partition{t.name, int32(i)}]
		compareRange := func(from, to int64) (comparison, error) {
			c, err := compare(here[i].read(ctx, from, to, nil), source[i].read(ctx, from, to, nil))
			f.Differs = f.Differs || c.different >= 0
			return c, err
		}
		g.Go(func() (err error) {
			d.pass.comparing <- struct{}{}
			defer func() { <-d.pass.comparing }()
			both := f.Overlap()
			f.Equal, err = commonEnd(both.Start, f.Here.End, both.End, d.link.Failback, compareRange)
			return err
		})
	}
	return all, g.Wait()
}

// recordedFacts returns those that the metadata of both clusters has.
func (d *adopter) recordedFacts(ctx context.Context, t *topic, local *image.Topic) ([]rejoin.Facts, error) {
	img := d.link.node.Image()
	if img == nil {
		return nil, errImageBehind
	}
	takeover, err := d.readTakeover(ctx, img, t.name)
	if err != nil {
		return nil, err
	}
	isOurs := takeover.SourceID == local.PublicID()
	settings := img.TopicConfig(local, img.Layers(d.link.node.ID, d.link.node.Static))
	all := make([]rejoin.Facts, len(local.Partitions))
	for i, p := range local.Partitions {
		f := rejoin.Facts{IsFailback: d.link.Failback, Unclean: len(p.Unclean) > 0,
			ReplacesValues: replacesValues(&settings), IsTiered: settings.Remote.Enabled || p.Tier.HasRecords(),
			HasTransactions: img.Topic(message.TransactionStateTopic) != nil}
		f.IsRecreated = !isOurs && !takeover.SourceID.IsZero()
		if p.Mirror != nil {
			f.OwnEnd = p.Mirror.End
		}
		if i < len(takeover.Ends) && (isOurs || t.id == local.ID) {
			at := takeover.Ends[i]
			f.Takeover = &rejoin.Takeover{Stable: at.Stable, End: at.End, IsOfThisLog: isOurs}
			f.Unclean = f.Unclean || at.Unclean
		}
		all[i] = f
	}
	return all, nil
}
