package controller

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

func TestProbesTellAnUnknownTagFromALostConnection(t *testing.T) {
	for name, c := range map[string]struct {
		test, ping any
		want       message.Level
	}{
		"both answered":       {&message.SenderLeads{}, &message.SenderLeads{}, message.Level2},
		"unknown tag":         {&stage.Down{}, &message.QuorumDescribed{}, message.Level1},
		"connection lost":     {&stage.Down{}, &stage.Down{}, 0},
		"no leader to answer": {&stage.TimedOut{}, &message.QuorumDescribed{}, 0},
	} {
		incarnation := message.TopicID{1}
		p := probes{running: []*probe{{incarnation: incarnation, test: 1, ping: 2}}}
		p.answered(1, c.test)
		p.answered(2, c.ping)
		if got := p.levels[incarnation]; got != c.want || len(p.running) > 0 {
			t.Errorf("%s: level %d, want %d; %d probes are left", name, got, c.want, len(p.running))
		}
	}
}

// A node of Level2 never answers the first request while a node of Level1 leads the quorum.
func TestAProbeNeedsOnlyTheSecondAnswer(t *testing.T) {
	if got := (&probe{test: 1, ping: 2}).answered(2, &message.QuorumDescribed{}); got != message.Level2 {
		t.Errorf("level %d", got)
	}
}
