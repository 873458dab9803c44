package jetstream

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// failingView is a log with one record that cannot be read.
type failingView struct {
	logview.View
	err error
}

func (failingView) Bounds() logview.Bounds { return logview.Bounds{HighWatermark: 1, LogEnd: 1} }

func (failingView) EpochAt(int64) int32 { return 0 }

func (v failingView) Read(int64, int64, int, bool) (logview.Slice, error) {
	return logview.Slice{}, v.err
}

func (v failingView) ReadBatch(int64, int64, []byte) ([]byte, error) { return nil, v.err }

// A node stops its partitions before its streams, whose reads may be under way.
func TestAReadThatOutlastsItsPartitionIsNoFault(t *testing.T) {
	for _, one := range []struct {
		err      error
		stops    bool
		warnings int
	}{{fs.ErrClosed, true, 0}, {fs.ErrClosed, false, 2}, {syscall.EIO, true, 2}} {
		view := failingView{err: &fs.PathError{Op: "read", Err: one.err}}
		partition := &stagetest.Actor{Views: []any{view}}
		s := New(Options{})().(*Stream)
		s.replica.leadership = &message.Leadership{}
		s.index.content = content.New(server.StreamConfig{}, 1, index.Files{})
		s.reader.outputs = []output{{sequence: 1, send: func(stage.Context, *Record) {}}}
		a := stagetest.New(message.StreamAt(1, s.replica.id), stage.ActorFunc(func(c stage.Context) {
			c = seeing{c, partition}
			if _, starts := c.Message().(*stage.Started); starts {
				s.read(c, view, 1)
				s.reader.readMessage(c, 1)
			} else {
				s.handle(c)
			}
		}), nil, 1)
		var log strings.Builder
		a.Logs = &log
		a.Receive()
		if one.stops {
			partition.Publish(nil)
		}
		a.Run()
		if strings.Count(log.String(), "cannot be read") != one.warnings || len(a.Timers) != 2 {
			t.Errorf("%+v: %d of 2 reads are tried again, and the log is:\n%s", one, len(a.Timers), &log)
		}
	}
}
