// Package level reads a cluster's feature level, for clients that store formats of their own.
// While the level is held, they write only what its release can read.
package level

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Release040 is the level of release 0.4.0.
const Release040 = 4

// Release050 is the level of release 0.5.0.
const Release050 = 5

// Release060 is the level of release 0.6.0.
const Release060 = 6

// IsBelow reports whether a cluster has a lower level than the wanted one. Kafka has no level, so
// the result is false there.
func IsBelow(ctx context.Context, to kmsg.Requestor, wanted int16) (bool, error) {
	level, err := Of(ctx, to)
	return level > 0 && level < wanted, err
}

// Of returns a cluster's level, and 0 for Kafka. The request needs no rights.
func Of(ctx context.Context, to kmsg.Requestor) (int16, error) {
	q := kmsg.NewPtrApiVersionsRequest()
	// A broker refuses the request without a name. A client adds its own, but a kgo.Broker does not.
	if _, isClient := to.(*kgo.Client); !isClient {
		q.ClientSoftwareName = "kgo"
		q.ClientSoftwareVersion = "unknown"
	}
	r, err := q.RequestWith(ctx, to)
	if err != nil {
		return 0, err
	}
	for _, f := range r.FinalizedFeatures {
		if f.Name == "troupe.version" {
			return f.MaxVersionLevel, nil
		}
	}
	return 0, kerr.ErrorForCode(r.ErrorCode)
}
