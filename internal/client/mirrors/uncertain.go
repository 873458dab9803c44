package mirrors

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// MayTakeEffect adds to the error of a failover or a promotion that its outcome is unknown. A
// change that a controller has proposed can be committed by the next one.
func MayTakeEffect(job *protocol.MirrorJob, err error) error {
	what := map[protocol.MirrorOp]string{protocol.MirrorFailover: "failover", protocol.MirrorPromote: "promotion"}
	if job.DryRun || what[job.Op] == "" {
		return err
	}
	return fmt.Errorf("%w. The %s may still take effect: keep producers away from the source, and repeat the command "+
		"or check `troupe mirror status %s`", err, what[job.Op], job.Mirror)
}

// mayHaveArrived reports whether a query that has failed can have started its job.
func mayHaveArrived(err error) bool {
	if _, hasCode := errors.AsType[*kerr.Error](err); hasCode {
		return kerr.IsRetriable(err)
	}
	return !errors.Is(err, ErrUnsupported)
}
