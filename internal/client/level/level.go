// Package level reads a cluster's feature level, and refuses a Troupe below the floor. Kafka has no
// level, and is never refused.
package level

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrTooOld is the error for a Troupe below protocol.FloorLevel.
var ErrTooOld = errors.New("the cluster is too old")

// Check returns ErrTooOld for a level below the floor. Kafka's level is 0.
func Check(level int16) error {
	if level == 0 || level >= protocol.FloorLevel {
		return nil
	}
	return fmt.Errorf("%w: it has feature level %d, and this program needs %d. Upgrade the cluster to Troupe 0.7.0 "+
		"and raise its level with that release's 'troupe cluster upgrade', or use that release's programs",
		ErrTooOld, level, protocol.FloorLevel)
}

// seedTimeout is how long Require waits for one seed broker.
const seedTimeout = time.Second

// Require returns ErrTooOld or nil, for a client that has just reached a seed broker. An unknown
// level is no error, since the caller waits for the end of an outage in its own way.
func Require(ctx context.Context, client *kgo.Client) error {
	for _, seed := range client.SeedBrokers() {
		ctx, cancel := context.WithTimeout(ctx, seedTimeout)
		_, err := Of(ctx, seed)
		cancel()
		if err == nil || errors.Is(err, ErrTooOld) {
			return err
		}
	}
	return nil
}

// Of returns a cluster's level, and 0 for Kafka. It returns ErrTooOld below the floor. The request
// needs no rights.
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
			return f.MaxVersionLevel, Check(f.MaxVersionLevel)
		}
	}
	return 0, kerr.ErrorForCode(r.ErrorCode)
}
