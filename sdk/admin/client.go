package admin

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Client operates a cluster. It is safe for concurrent use.
type Client struct {
	kafka *kgo.Client
	kadm  *kadm.Client
	// recorder is nil unless WithRecorder has made the client.
	recorder *Recorder
}

// NewClient returns a client that sends its requests with kafka, which the caller closes.
//
// Some methods open short-lived clients with the same options. So kafka must not be set up to
// consume, or have a transactional ID. With [kgo.AllowAutoTopicCreation], naming a missing topic
// may create it.
func NewClient(kafka *kgo.Client) *Client {
	return &Client{kafka: kafka, kadm: kadm.NewClient(kafka)}
}

// openClient returns another client with the same options, followed by more.
func openClient(like *kgo.Client, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(like.Opts(), more)...)
}
