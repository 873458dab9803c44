// Package tagged sends Troupe's own requests: a query as JSON in a tagged field of DescribeCluster,
// whose response has the reply in the same field. Package protocol lists the tags.
package tagged

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Field is a tagged field that carries queries and their replies.
type Field struct {
	Tag uint32
	// Unsupported is the error for a broker that skips the field: Kafka, or an older release. It must
	// not be nil.
	Unsupported error
	// ReplyName names the reply in errors. Without it, those of the JSON decoder are not wrapped.
	ReplyName string
	// ReplyBytesMax limits the reply unless it is 0. It needs a ReplyName.
	ReplyBytesMax int
}

// Attachment is a further field of a request, which is not JSON. An empty one is left out.
type Attachment struct {
	Tag   uint32
	Bytes []byte
}

// Ask sends a query and decodes its reply. A refusal is part of the reply, not an error.
func (f Field) Ask(ctx context.Context, to kmsg.Requestor, query, reply any, attached ...Attachment) error {
	request, err := f.Request(query, attached...)
	if err != nil {
		return err
	}
	response, err := request.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	return f.Decode(response, reply)
}

// Request is the first half of Ask, for callers that time a request or send many at once.
func (f Field) Request(query any, attached ...Attachment) (*kmsg.DescribeClusterRequest, error) {
	body, err := json.Marshal(query)
	if err != nil {
		return nil, err
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.UnknownTags.Set(f.Tag, body)
	for _, a := range attached {
		if len(a.Bytes) > 0 {
			request.UnknownTags.Set(a.Tag, a.Bytes)
		}
	}
	return request, nil
}

// Decode is the second half of Ask.
func (f Field) Decode(response *kmsg.DescribeClusterResponse, reply any) error {
	body, found := protocol.Field(&response.UnknownTags, f.Tag)
	switch {
	case !found:
		return f.Unsupported
	case f.ReplyBytesMax > 0 && len(body) > f.ReplyBytesMax:
		return fmt.Errorf("%s has %d bytes, which is too many", f.ReplyName, len(body))
	}
	err := json.Unmarshal(body, reply)
	if err != nil && f.ReplyName != "" {
		return fmt.Errorf("read %s: %w", f.ReplyName, err)
	}
	return err
}
