package offsets

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// CheckpointPrefix begins the metadata that package sdk commits. Base64 with the topic's ID
// follows.
const CheckpointPrefix = "troupe1:"

// GroupReader is the part of kadm.Client that Committed needs.
type GroupReader interface {
	FetchOffsets(ctx context.Context, group string) (kadm.OffsetResponses, error)
}

// Committed returns the offsets of a group. A partition that is missing from them has none.
func Committed(ctx context.Context, from GroupReader, group string) (kadm.OffsetResponses, error) {
	all, err := from.FetchOffsets(ctx, group)
	if err == nil && CheckNamed(all) != nil { // the topic may just have been deleted
		all, err = from.FetchOffsets(ctx, group)
	}
	if err != nil {
		return nil, err
	}
	return all, CheckNamed(all)
}

// CheckNamed returns an error if some of a group's offsets lack the name of their topic.
//
// Since version 10, OffsetFetch has only topic IDs. If franz-go fails to look one up, it lists the
// offsets under an empty name, and the group seems to have none in that topic.
func CheckNamed(all kadm.OffsetResponses) error {
	if err := (kadm.OffsetResponses{"": all[""]}).Error(); err != nil {
		return fmt.Errorf("the topic of some committed offsets could not be looked up: %w", err)
	}
	return nil
}
