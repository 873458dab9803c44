package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// appendBytes limits the batches of one request, unless it has only one.
const appendBytes = 4 << 20

// filler gives one partition its records, and the state of its share groups and its stream.
type filler struct {
	*restoration
	targetPartition
	// leader is nil until it is looked up, and after an error.
	leader kmsg.Requestor
}

func (f *filler) source() string { return restoring.Source(f.catalog.ID, f.From) }

func (f *filler) run(ctx context.Context) error {
	if !f.isWhole() {
		return nil
	}
	if err := f.copyRecords(ctx); err != nil {
		return err
	}
	if err := f.saveShares(ctx); err != nil || !f.isStream() {
		return err
	}
	state := f.saved.Partitions[f.index].StreamState
	for _, names := range chunks(slices.Sorted(maps.Keys(state)), func(name string) int { return 2 * (len(name) + len(state[name])) }) {
		s := &restoring.State{Topic: f.Name, Source: f.source(), Partition: f.index, Values: map[string][]byte{}}
		for _, name := range names {
			s.Values[name] = state[name]
		}
		if _, err := f.ask(ctx, restoring.Query{State: s}); err != nil {
			return err
		}
	}
	return nil
}

// errElsewhere ends a scan whose batches do not continue the log: another run has appended too.
var errElsewhere = errors.New("the log ends elsewhere")

// copyRecords appends what the log lacks. That is nothing if it has taken over the objects, but an
// earlier run may have begun a copy instead.
func (f *filler) copyRecords(ctx context.Context) error {
	tier := f.tier()
	end, err := f.append(ctx, -1, nil, false) // it only asks where the log ends
	for err == nil && end < tier.End && tier.HasRecords() {
		before := end
		err = remote.Scan(f.store, tier, end, func(batches []byte) error { return f.appendAll(ctx, &end, batches) })
		if (err == nil || errors.Is(err, errElsewhere)) && end == before {
			return fmt.Errorf("the log does not grow beyond offset %d", end)
		}
		if errors.Is(err, errElsewhere) {
			err = nil
		}
	}
	if err != nil {
		return err
	}
	if _, err := f.append(ctx, end, nil, true); err != nil || f.Partitions[f.index].Base == tier.Start {
		return err
	}
	return f.atLeader(ctx, func() error { return f.deleteBefore(ctx, tier.Start) })
}

// appendAll appends batches to a log, and moves its end.
func (f *filler) appendAll(ctx context.Context, end *int64, batches []byte) error {
	for len(batches) > 0 {
		some, _, next := remote.Cut(batches, -1, noGap, appendBytes, true)
		after, err := f.append(ctx, *end, some, false)
		if err != nil {
			return err
		}
		*end = after
		if after != next {
			return errElsewhere
		}
		f.copied.Add(int64(len(some)))
		batches = batches[len(some):]
	}
	return nil
}

// append returns the log's committed end. It has appended only if the log ended at from.
func (f *filler) append(ctx context.Context, from int64, batches []byte, last bool) (end int64, err error) {
	q := restoring.Query{Append: &restoring.Append{Topic: f.Name, Source: f.source(), Partition: f.index, From: from, Last: last}}
	err = f.atLeader(ctx, func() error {
		reply, err := askRestore(ctx, f.leader, q, batches)
		end = reply.End
		return err
	})
	return end, err
}

func (f *filler) deleteBefore(ctx context.Context, offset int64) error {
	q := kmsg.NewPtrDeleteRecordsRequest()
	q.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: f.Name,
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: f.index, Offset: offset}}}}
	response, err := request(ctx, f.leader, q)
	if err != nil {
		return err
	}
	r := response.(*kmsg.DeleteRecordsResponse)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return errors.New("the leader sends no log start")
	}
	return responseError(r.Topics[0].Partitions[0].ErrorCode)
}

// atLeader repeats a call with the current leader.
func (f *filler) atLeader(ctx context.Context, call func() error) error {
	return persist(ctx, f.Patience, func() error {
		err := f.findLeader(ctx)
		if err == nil {
			err = call()
		}
		if err != nil {
			f.leader = nil
		}
		return err
	})
}

func (f *filler) findLeader(ctx context.Context) error {
	if f.leader != nil {
		return nil
	}
	t, err := f.describe(ctx, f.Name)
	if err != nil {
		return err
	}
	for _, p := range t.Partitions {
		if p.Partition == f.index && p.Leader >= 0 {
			f.leader = f.client.Broker(int(p.Leader))
			return nil
		}
	}
	return classify(kerr.LeaderNotAvailable)
}

func (r *restoration) describe(ctx context.Context, topic string) (*kmsg.MetadataResponseTopic, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request(ctx, r.client, q)
	if err != nil {
		return nil, err
	}
	topics := response.(*kmsg.MetadataResponse).Topics
	if len(topics) != 1 {
		return nil, errors.New("the broker does not describe the topic")
	}
	return &topics[0], responseError(topics[0].ErrorCode)
}
