package tagged

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

type describableKey struct{}

// OnlyDescribable returns the option of a client whose ListGroups leaves out the groups that its
// user may not describe. Clients that are opened with its options have it too.
func OnlyDescribable() kgo.Opt {
	return kgo.WithContext(context.WithValue(context.Background(), describableKey{}, true))
}

// ListGroups returns a request for a client.
func ListGroups(client *kgo.Client) *kmsg.ListGroupsRequest {
	q := kmsg.NewPtrListGroupsRequest()
	if client.Context().Value(describableKey{}) != nil {
		q.UnknownTags.Set(protocol.DescribableTag, nil)
	}
	return q
}
