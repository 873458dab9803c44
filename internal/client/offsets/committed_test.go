package offsets

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// failingLookups is the number of responses that will lack the name of their topic.
type failingLookups int

func (n *failingLookups) FetchOffsets(context.Context, string) (kadm.OffsetResponses, error) {
	if *n == 0 {
		return kadm.OffsetResponses{"orders": {0: {Offset: kadm.Offset{At: 47}}}}, nil
	}
	*n--
	return kadm.OffsetResponses{"": {0: {Err: kerr.UnknownTopicID}}}, nil
}

func TestAFailedLookupHidesNoOffset(t *testing.T) {
	for failures, want := range []error{nil, nil, kerr.UnknownTopicID} {
		all, err := Committed(t.Context(), new(failingLookups(failures)), "bank")
		if !errors.Is(err, want) || (err == nil && all["orders"][0].At != 47) {
			t.Errorf("after %d failures: got %v and %v, want the error %v", failures, all, err, want)
		}
	}
}
