package fault

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// StartPatience is how long a program that has reached one broker waits for its next connection.
const StartPatience = time.Minute

const redialPause = 250 * time.Millisecond

// IsDial reports whether a connection could not be opened.
func IsDial(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && failed.Op == "dial"
}

// Redial repeats a step of a program's start while it cannot open a connection. A new pod is
// refused until each machine's network policy knows it, so one success proves nothing about the
// next connection. notify, if it is not nil, is called before the first repetition.
func Redial(ctx context.Context, patience time.Duration, notify func(error), step func() error) error {
	for began := time.Now(); ; notify = nil {
		err := step()
		if !IsDial(err) || time.Since(began) >= patience {
			return err
		}
		if notify != nil {
			notify(err)
		}
		if !delay.For(ctx, redialPause) {
			return err
		}
	}
}

// Advertised is a hook that finds a broker whose advertised address the client cannot reach.
type Advertised struct {
	mu sync.Mutex
	// reached are the addresses that have accepted a connection.
	reached map[string]bool
	// unreached is the last broker that has not.
	unreached *kgo.BrokerMetadata
	// reachesBroker is set once any advertised address has accepted one.
	reachesBroker bool
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (a *Advertised) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	isSeed := broker.NodeID < 0
	switch {
	case err == nil:
		if a.reached == nil {
			a.reached = map[string]bool{}
		}
		a.reached[addressOf(broker)] = true
		a.reachesBroker = a.reachesBroker || !isSeed
	case !isSeed && !errors.Is(err, context.Canceled):
		a.unreached = &broker
	}
}

// Explain adds the cause and the remedy to an error, if only bootstrap addresses have answered.
func (a *Advertised) Explain(err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil || a.unreached == nil || a.reachesBroker || a.reached[addressOf(*a.unreached)] {
		return err
	}
	return fmt.Errorf("%w\nThe bootstrap address answers, but node %d advertises %s, which cannot be reached from here. %s",
		err, a.unreached.NodeID, addressOf(*a.unreached), AdvertisedRemedy)
}

// AdvertisedRemedy is for a client that reaches a broker, but not the address that it advertises.
const AdvertisedRemedy = "Use a listener whose entry in advertised.listeners fits this place, or add one. " +
	"A container's published port cannot be reached from inside it: see docs/operate/listeners.md."

func addressOf(b kgo.BrokerMetadata) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}
