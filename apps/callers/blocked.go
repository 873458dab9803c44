package callers

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// nextSeedDelay is how long one broker has for an answer before the next one is asked too. So a
// broker that hangs does not delay a block.
const nextSeedDelay = 300 * time.Millisecond

// IsBlocked reports whether the brokers have blocked somebody, or refuse this login for a block.
func (l *Login) IsBlocked(ctx context.Context, who protocol.Visitor) (bool, error) {
	client, err := kgo.NewClient(l.Options()...)
	if err != nil {
		return false, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	type answer struct {
		isBlocked bool
		err       error
	}
	seeds := client.SeedBrokers()
	answers := make(chan answer, len(seeds))
	for asked, failed := 0, 0; failed < len(seeds); {
		var next <-chan time.Time
		if asked < len(seeds) {
			seed := seeds[asked]
			go func() {
				isBlocked, err := blocks.Check(ctx, seed, who)
				answers <- answer{isBlocked, err}
			}()
			asked++
			next = time.After(nextSeedDelay)
		}
		select {
		case <-next:
		case a := <-answers:
			if a.err == nil || blocks.IsRefusal(a.err) {
				return a.isBlocked || a.err != nil, nil
			}
			if errors.Is(a.err, kerr.SaslAuthenticationFailed) {
				return false, a.err
			}
			err = a.err
			failed++
		}
	}
	return false, l.config.Explain(client, err)
}
