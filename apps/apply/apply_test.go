package apply

import (
	"io"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlySilentBrokersSuggestALostQuorum(t *testing.T) {
	for err, want := range map[error]bool{io.EOF: true, kerr.RequestTimedOut: true, kerr.InvalidConfig: false,
		&url.Error{Err: io.EOF}: false} {
		if got := withCause(err); strings.Contains(got.Error(), "quorum") != want {
			t.Errorf("%v is explained as: %v", err, got)
		}
	}
}

func TestUndeleteIsNamedOnlyWhereItWorks(t *testing.T) {
	for value, want := range map[time.Duration]bool{time.Hour: true, 0: false} {
		if got := hintFor(value); strings.Contains(got, "troupe topic undelete") != want {
			t.Errorf("%s: got %q", value, got)
		}
	}
}
