package coordinator

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestAReadThatOutlastsItsPartitionIsNoFault(t *testing.T) {
	for err, isFault := range map[error]bool{fs.ErrClosed: false, syscall.EIO: true} {
		a := stagetest.New(message.CoordinatorAt(1, place), stage.ActorFunc(func(c stage.Context) {
			new(Coordinator).readFailed(c, &fs.PathError{Op: "read", Err: err})
		}), nil, 1)
		var log strings.Builder
		a.Logs = &log
		a.Run()
		if (log.Len() > 0) != isFault || len(a.Timers) != 1 {
			t.Errorf("%v: %d further reads, and the log is %q", err, len(a.Timers), &log)
		}
	}
}
