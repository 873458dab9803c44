package mirror

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unreadStarts has the first needed offset of each partition of a topic.
type unreadStarts map[partition]int64

func (starts unreadStarts) lower(at partition, offset int64) {
	if offset >= 0 && offset < starts[at] {
		starts[at] = offset
	}
}

// doubt takes the error of a group. One that the source hides may need every record.
func (starts unreadStarts) doubt(err error) error {
	switch {
	case errors.Is(err, kerr.GroupIDNotFound):
		return nil
	case !errors.Is(err, kerr.GroupAuthorizationFailed):
		return err
	}
	for at := range starts {
		starts[at] = 0
	}
	return nil
}

// addGroups lowers the starts to what the mirror's groups have yet to read at the source.
func (starts unreadStarts) addGroups(ctx context.Context, l *link) error {
	listed, err := l.source.admin().ListGroups(ctx)
	if err != nil {
		return err
	}
	var consumers, shares []string
	for name, g := range listed {
		switch {
		case !l.selectsGroup(name):
		case hasOffsets(g):
			consumers = append(consumers, name)
		case g.ProtocolType == "share" && l.hasCuts:
			shares = append(shares, name)
		}
	}
	offsets, failed := l.source.committed(ctx, consumers, false)
	for key, at := range offsets {
		starts.lower(key.partition, at.offset)
	}
	for _, err := range failed {
		if err := starts.doubt(err); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(shares, offsetsPerRequest) {
		if err := starts.addShareGroups(ctx, l.source, some); err != nil {
			return err
		}
	}
	return nil
}

func (starts unreadStarts) addShareGroups(ctx context.Context, source *cluster, groups []string) error {
	q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range groups {
		q.Groups = append(q.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	r, err := q.RequestWith(ctx, source.kafka)
	if err != nil {
		return err
	}
	for _, g := range r.Groups {
		if err := starts.doubt(kerr.ErrorForCode(g.ErrorCode)); err != nil {
			return err
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					p.StartOffset = 0
				}
				starts.lower(partition{t.Topic, p.Partition}, p.StartOffset)
			}
		}
	}
	return nil
}
