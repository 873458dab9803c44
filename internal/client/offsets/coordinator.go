package offsets

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RefreshCoordinator has a client look for a group's coordinator again if a request has failed
// without a response. It reports whether a coordinator has answered.
//
// For DescribeGroups and OffsetFetch, franz-go keeps a coordinator that it cannot dial. For a
// heartbeat it looks again, and one without a member changes nothing.
func RefreshCoordinator(ctx context.Context, client *kgo.Client, group string, failure error) bool {
	_, refused := errors.AsType[*kerr.Error](failure)
	_, denied := errors.AsType[*kadm.AuthError](failure)
	if failure == nil || refused || denied {
		return false
	}
	heartbeat := kmsg.NewPtrHeartbeatRequest()
	heartbeat.Group = group
	heartbeat.Generation = -1
	_, err := heartbeat.RequestWith(ctx, client)
	return err == nil
}
