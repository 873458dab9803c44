package mirror

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

func TestProblemsEndWithTheCopying(t *testing.T) {
	remaining := map[message.MirrorState]int{
		message.MirrorRunning: 1, message.MirrorPaused: 1, message.MirrorFailedOver: 0, message.MirrorPromoted: 0,
	}
	for next, want := range remaining {
		synctest.Test(t, func(t *testing.T) {
			m := message.Mirror{Name: "m"}
			metadata := func() *image.Image {
				img, _, err := image.Empty().Apply(1, &message.MirrorRecord{Mirror: m})
				if err != nil {
					t.Fatal(err)
				}
				return img
			}
			node := &Node{Image: metadata, Log: slog.New(slog.DiscardHandler)}
			l := &link{definition: &definition{name: "m"}, node: node}
			failLastingly := func() {
				l.report(t.Context(), "a part fails", errors.New("refused"))
				time.Sleep(2 * problemPatience)
				l.report(t.Context(), "a part fails", errors.New("refused"))
			}

			failLastingly()
			m.State = next
			if got := l.lastingProblems(); len(got) != want {
				t.Errorf("state %v: got %q, want %d problems", next, got, want)
			}
			failLastingly()
			if got := l.lastingProblems(); len(got) != 1 {
				t.Errorf("state %v: got %q after a new failure", next, got)
			}
		})
	}
}
