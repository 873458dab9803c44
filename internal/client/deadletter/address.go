package deadletter

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// IsForOtherGroup reports whether a redrive has returned a record for another group than this one.
func IsForOtherGroup(r *kgo.Record, group string) bool {
	if !r.Attrs.IsTransactional() {
		return false
	}
	for _, h := range r.Headers {
		if h.Key == protocol.RedrivenForHeader {
			return protocol.IsForOtherGroup(h.Value, r.Topic, group)
		}
	}
	return false
}
