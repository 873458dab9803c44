package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	clientoffsets "github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// offsetsPerRequest limits the groups of an OffsetFetch, and the partitions of an OffsetCommit.
const offsetsPerRequest = 200

// groupPartition is the place of a committed offset.
type groupPartition struct {
	group string
	partition
}

// position is a committed offset.
type position struct {
	offset   int64
	metadata string
}

// offsetChange is an offset of the source that a group here may lack.
type offsetChange struct {
	groupPartition
	position
	// previous is the offset that was copied before; -1 if none is known.
	previous int64
}

// replaces reports whether the change is committed over the group's offset here. A group is only
// moved back if it has not moved by itself since the last copy.
func (c offsetChange) replaces(local position, exists bool) bool {
	return !exists || local != c.position && (local.offset == c.previous || local.offset < c.offset)
}

// storedChange is an offsetChange in a message.MirrorCut.
type storedChange struct {
	Group     string `json:"g"`
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	Offset    int64  `json:"o"`
	Previous  int64  `json:"b"`
	// Metadata need not be UTF-8.
	Metadata []byte `json:"m,omitempty"`
}

func encodeChanges(changes []offsetChange) string {
	if len(changes) == 0 {
		return ""
	}
	stored := make([]storedChange, len(changes))
	for i, c := range changes {
		stored[i] = storedChange{c.group, c.topic, c.index, c.offset, c.previous, []byte(c.metadata)}
	}
	encoded, _ := json.Marshal(stored) // it has only texts and numbers
	return string(encoded)
}

func decodeChanges(encoded string) (changes []offsetChange, err error) {
	var stored []storedChange
	err = json.Unmarshal([]byte(cmp.Or(encoded, "[]")), &stored)
	for _, s := range stored {
		changes = append(changes, offsetChange{groupPartition{s.Group, partition{s.Topic, s.Partition}}, position{s.Offset, string(s.Metadata)}, s.Previous})
	}
	return changes, err
}

func sortChanges(changes []offsetChange) {
	slices.SortFunc(changes, func(a, b offsetChange) int {
		return cmp.Or(strings.Compare(a.group, b.group), strings.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index))
	})
}

// byGroup sorts changes, and yields those of each group.
func byGroup(changes []offsetChange) iter.Seq2[string, []offsetChange] {
	sortChanges(changes)
	return func(yield func(string, []offsetChange) bool) {
		for rest := changes; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].group == rest[0].group {
				n++
			}
			if !yield(rest[0].group, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// hasOffsets reports whether a group is of a type that commits offsets.
func hasOffsets(g kadm.ListedGroup) bool {
	return g.ProtocolType == "" || g.ProtocolType == "consumer" || g.ProtocolType == "streams"
}

// groups returns whether each group that can have offsets has members.
func (c *cluster) groups(ctx context.Context) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	listed, err := c.admin().ListGroups(ctx)
	c.addStates(ctx, listed)
	all := make(map[string]bool, len(listed))
	for name, g := range listed {
		if hasOffsets(g) || c.listsShares && g.ProtocolType == "share" {
			all[name] = g.State != "Empty" && g.State != "Dead"
		}
	}
	return all, err
}

// addStates describes the groups that ListGroups has left without a state, as it does before
// version 4. A group that cannot be described keeps none, and so counts as running.
func (c *cluster) addStates(ctx context.Context, listed kadm.ListedGroups) {
	var unknown []string
	for name, g := range listed {
		if g.State == "" && hasOffsets(g) {
			unknown = append(unknown, name)
		}
	}
	for some := range slices.Chunk(unknown, offsetsPerRequest) {
		for _, shard := range c.kafka.RequestSharded(ctx, &kmsg.DescribeGroupsRequest{Groups: some}) {
			if shard.Err != nil {
				continue
			}
			for _, described := range shard.Resp.(*kmsg.DescribeGroupsResponse).Groups {
				if g, isListed := listed[described.Group]; isListed && described.ErrorCode == 0 {
					g.State = described.State
					listed[g.Group] = g
				}
			}
		}
	}
}

// committed returns the offsets of groups, and an error for each group that lacks any. If they must
// be stable, one in an open transaction is such an error.
func (c *cluster) committed(ctx context.Context, groups []string, stable bool) (offsets map[groupPartition]position, failed map[string]error) {
	offsets, failed = map[groupPartition]position{}, map[string]error{}
	if stable {
		ctx = kadm.RequireStable(ctx)
	}
	for some := range slices.Chunk(groups, offsetsPerRequest) {
		fetched := c.fetchOffsets(ctx, some)
		for _, group := range some {
			r, answered := fetched[group]
			switch unnamed := clientoffsets.CheckNamed(r.Fetched); {
			case !answered:
				failed[group] = kerr.CoordinatorNotAvailable
			case r.Err != nil && !errors.Is(r.Err, kerr.GroupIDNotFound):
				failed[group] = r.Err
			case unnamed != nil:
				failed[group] = unnamed
			}
			r.Fetched.Each(func(o kadm.OffsetResponse) {
				if o.Err != nil && !errors.Is(o.Err, kerr.UnknownTopicID) && !errors.Is(o.Err, kerr.UnknownTopicOrPartition) {
					failed[group] = o.Err
				} else if o.Err == nil && o.At >= 0 {
					offsets[groupPartition{group, partition{o.Topic, o.Partition}}] = position{o.At, o.Metadata}
				}
			})
		}
	}
	return offsets, failed
}

// fetchOffsets has the client forget a coordinator that does not answer, with all its groups.
func (c *cluster) fetchOffsets(ctx context.Context, groups []string) kadm.FetchOffsetsResponses {
	fetchCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	fetched := c.admin().FetchManyOffsets(fetchCtx, groups...)
	ctx, cancel = context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	for _, group := range groups {
		if clientoffsets.RefreshCoordinator(ctx, c.kafka, group, fetched[group].Err) {
			break
		}
	}
	return fetched
}

// commit commits the changes of one group, unless its offsets are no longer those in read. They
// have no leader epochs, since those of the source mean nothing here. It returns how many of the
// changes are committed.
func (l *link) commit(ctx context.Context, changes []offsetChange, read map[groupPartition]position) (done int, err error) {
	img := l.node.Image()
	for some := range slices.Chunk(changes, offsetsPerRequest) {
		q := kmsg.NewPtrOffsetCommitRequest()
		q.Group = some[0].group
		q.UnknownTags.Set(protocol.ExpectedOffsetTag, nil)
		for i, c := range some {
			if t := img.Topic(c.topic); t == nil {
				return done, kerr.UnknownTopicOrPartition
			} else if i == 0 || c.topic != some[i-1].topic {
				q.Topics = append(q.Topics, kmsg.OffsetCommitRequestTopic{Topic: t.Name, TopicID: t.PublicID()})
			}
			p, t := kmsg.NewOffsetCommitRequestTopicPartition(), &q.Topics[len(q.Topics)-1]
			p.Partition = c.index
			p.Offset = c.offset
			p.Metadata = &c.metadata
			if before, exists := read[c.groupPartition]; exists {
				protocol.SetExpectedOffset(&p.UnknownTags, before.offset)
			}
			t.Partitions = append(t.Partitions, p)
		}
		if err := l.local.sendCommit(ctx, q); err != nil {
			return done, err
		}
		done += len(some)
	}
	return done, nil
}

func (c *cluster) sendCommit(ctx context.Context, q *kmsg.OffsetCommitRequest) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := q.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}
