package node

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/wait"
)

func TestTheLogLevelChangesWhileANodeRuns(t *testing.T) {
	data, log := t.TempDir(), &lines{}
	n := must[*Node](t)(Start(configured(t, data), log))
	defer func() { n.Close() }()
	await := func(want slog.Level) {
		t.Helper()
		wait.Until(t, 20*time.Second, "the level "+want.String(), func() bool {
			return n.log.Enabled(t.Context(), want) && !n.log.Enabled(t.Context(), want-1)
		})
	}
	change := func(op kadm.IncrementalOp, value string, nodes ...int32) {
		t.Helper()
		all := []kadm.AlterConfig{{Op: op, Name: "log.level", Value: &value}}
		r := must[kadm.AlterConfigsResponses](t)(adminOf(t, n).AlterBrokerConfigs(t.Context(), all, nodes...))
		if r[0].Err != nil {
			t.Fatal(r[0].ErrMessage)
		}
	}
	change(kadm.SetConfig, "error")
	await(slog.LevelError)
	change(kadm.SetConfig, "ERROR", 1)
	wait.Until(t, 20*time.Second, "the audit log has both changes", func() bool {
		return strings.Count(log.String(), "msg=administration") == 2
	})
	change(kadm.SetConfig, "debug", 1)
	await(slog.LevelDebug)

	n.Close()
	n = must[*Node](t)(Start(configured(t, data), log))
	await(slog.LevelDebug)
	change(kadm.DeleteConfig, "", 1)
	await(slog.LevelError)
	change(kadm.DeleteConfig, "")
	await(slog.LevelInfo)
}
