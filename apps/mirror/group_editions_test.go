package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// sourceAtLevel4 sends a cut with one queue. A request for its level fails with levelErr.
type sourceAtLevel4 struct{ levelErr error }

func (s sourceAtLevel4) Request(_ context.Context, q kmsg.Request) (kmsg.Response, error) {
	if versions, asksLevel := q.(*kmsg.ApiVersionsRequest); asksLevel {
		if versions.ClientSoftwareName == "" {
			return &kmsg.ApiVersionsResponse{ErrorCode: int16(message.InvalidRequest)}, nil
		}
		features := []kmsg.ApiVersionsResponseFinalizedFeature{{Name: "troupe.version", MaxVersionLevel: 4}}
		return &kmsg.ApiVersionsResponse{FinalizedFeatures: features}, s.levelErr
	}
	cut := &mirroring.Cut{GroupSettings: []mirroring.GroupSettings{{Group: "jobs"}}}
	body, err := json.Marshal(mirroring.Reply{Leader: -1, Cut: cut})
	r := &kmsg.DescribeClusterResponse{}
	r.UnknownTags.Set(protocol.MirroringTag, body)
	return r, err
}

func TestACutIsNotUsedWithoutTheLevelOfItsSource(t *testing.T) {
	cuts := newCutSync(&link{definition: &definition{name: "m"}, node: &Node{Image: image.Empty}}, nil, nil)
	cuts.leader = sourceAtLevel4{levelErr: io.EOF}
	if err := cuts.poll(t.Context()); !errors.Is(err, io.EOF) || cuts.newest != nil {
		t.Fatalf("without a level, the cut is %v and the error %v", cuts.newest, err)
	}
	cuts.leader = sourceAtLevel4{}
	err := cuts.poll(t.Context())
	if level := cuts.state.settings.editions.level; err != nil || cuts.newest == nil || level != message.Level4 {
		t.Fatalf("the cut is %v, the level %d and the error %v", cuts.newest, level, err)
	}
}
