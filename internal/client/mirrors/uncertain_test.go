package mirrors

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestOnlyARealTakeoverMayTakeEffectLater(t *testing.T) {
	for job, want := range map[*protocol.MirrorJob]bool{
		{Op: protocol.MirrorFailover}:               true,
		{Op: protocol.MirrorPromote}:                true,
		{Op: protocol.MirrorFailover, DryRun: true}: false,
		{Op: protocol.MirrorVerify}:                 false,
	} {
		err := MayTakeEffect(job, kerr.NotController)
		if !errors.Is(err, kerr.NotController) || strings.Contains(err.Error(), "may still take effect") != want {
			t.Errorf("%+v fails with %v", job, err)
		}
	}
	for err, want := range map[error]bool{kerr.NotController: true, io.EOF: true,
		kerr.ClusterAuthorizationFailed: false, ErrUnsupported: false} {
		if mayHaveArrived(err) != want {
			t.Errorf("after %v the job may have started: want %t", err, want)
		}
	}
}
