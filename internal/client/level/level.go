// Package level reads a cluster's feature level, for clients that store formats of their own.
// While the level is held, they write only what its release can read.
package level

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Release040 is the level of release 0.4.0.
const Release040 = 4

// IsBelow reports whether a cluster has a lower level than the wanted one. Kafka has no level, so
// the result is false there. The request needs no rights.
func IsBelow(ctx context.Context, to kmsg.Requestor, wanted int16) (bool, error) {
	r, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, to)
	if err != nil {
		return false, err
	}
	for _, f := range r.FinalizedFeatures {
		if f.Name == "troupe.version" {
			return f.MaxVersionLevel < wanted, nil
		}
	}
	return false, kerr.ErrorForCode(r.ErrorCode)
}
