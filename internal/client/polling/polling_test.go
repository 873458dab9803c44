package polling

import (
	"context"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

func filtered(p *Poller, second int64, err error, records ...*kgo.Record) error {
	fetches := kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{{Err: err}, {Records: records}}}}}}
	p.filter(fetches, time.Unix(second, 0))
	return fetches.Err()
}

func TestOnlyLastingErrorsAreReturned(t *testing.T) {
	ofGroup := &kgo.ErrGroupSession{Err: kerr.NotCoordinator}
	for err, want := range map[error]error{kerr.CorruptMessage: ErrDamaged, kerr.NotLeaderForPartition: nil, ofGroup: ofGroup,
		kerr.OffsetOutOfRange: kerr.OffsetOutOfRange, context.Canceled: context.Canceled} {
		if got := filtered(&Poller{}, 0, err); got != want {
			t.Errorf("%v gives %v", err, got)
		}
	}
}

func TestUnknownTopicIsDeletedAfterAWhile(t *testing.T) {
	var p Poller
	for _, second := range []int64{0, 1, 60, 63, 65} {
		if err := filtered(&p, second, kerr.UnknownTopicID); (err != nil) != (second == 65) {
			t.Errorf("at %d s the error is %v", second, err)
		}
	}
}

func TestPausesGrowUntilRecordsArrive(t *testing.T) {
	var p Poller
	for range 10 {
		filtered(&p, 0, kerr.CorruptMessage)
	}
	longest := p.pause
	filtered(&p, 0, kerr.CorruptMessage, &kgo.Record{})
	if longest != pauseMax || p.pause != 0 {
		t.Errorf("the pause is %v, and %v after a record", longest, p.pause)
	}
}

func TestAnOutageIsNoError(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for _, err := range []error{fmt.Errorf("first read: %w", io.EOF), fault.ErrNoToken, refused} {
		if got := filtered(&Poller{}, 0, err); got != nil {
			t.Errorf("a poll returns %T", got)
		}
		if ofGroup := (&kgo.ErrGroupSession{Err: err}); filtered(&Poller{}, 0, ofGroup) == nil || !IsOutage(ofGroup) {
			t.Errorf("%T of a group is hidden, or is no outage", err)
		}
	}
	for _, err := range []error{kerr.SaslAuthenticationFailed, kgo.ErrClientClosed, context.DeadlineExceeded} {
		if got := filtered(&Poller{}, 0, err); got != err {
			t.Errorf("%v gives %v", err, got)
		}
	}
}
