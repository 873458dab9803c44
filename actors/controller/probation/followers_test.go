package probation

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/broker/probing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// pinged is a node that answers after a delay, and pauses at the start of each period.
type pinged struct {
	distance, delay, pause, period time.Duration
	bytesPerSecond                 int64
	isPunctual                     bool

	pings probing.Pings
}

func (p *pinged) ping(now time.Duration) (message.PeerDelay, bool) {
	at, took := time.Time{}.Add(now), ms+p.distance+p.delay
	if p.period > 0 {
		took += max(p.pause-now%p.period, 0)
	}
	p.pings.Sent(int64(now), at)
	synced := p.bytesPerSecond * now.Milliseconds() / 1000
	p.pings.Answered(&message.Pong{Number: int64(now), SyncedBytes: synced}, at.Add(took))
	return p.pings.Delay(p.distance, at)
}

// judgePings returns the first decision within two minutes, in which node 2 pings nodes 0 and 1.
func judgePings(img *image.Image, nodes [2]pinged) *message.ProbationRecord {
	const step = 127 * ms
	var j Judge
	for now := time.Duration(0); now < 2*time.Minute; now += step {
		var report message.PingReport
		for n := range message.NodeID(2) {
			if d, ok := nodes[n].ping(now); ok {
				d.Node = n
				d.IsLate = !nodes[n].isPunctual
				report.Peers = append(report.Peers, d)
			}
		}
		j.Pinged(2, &report)
		j.Reported(0, &message.DiskReport{Probes: 1})
		j.Advance(step, img)
		if r := j.Decide(setting.Layers{}, time.Time{}); r != nil {
			return r
		}
	}
	return nil
}

func TestOnlyAFollowerFarSlowerThanItsPeersIsSick(t *testing.T) {
	throttled := pinged{pause: 90 * ms, period: 100 * ms}
	for name, c := range map[string]struct {
		first, other pinged
		isSick       bool
	}{
		"a CPU quota":           {first: throttled, isSick: true},
		"long pauses":           {first: pinged{pause: 900 * ms, period: time.Second}, isSick: true},
		"a queue on its link":   {first: pinged{delay: 200 * ms}, isSick: true},
		"beside a distant node": {first: throttled, other: pinged{distance: 80 * ms}, isSick: true},

		"all are slow, or the leader": {first: pinged{delay: 200 * ms}, other: throttled},
		"brief stalls":                {first: pinged{pause: 4 * time.Second, period: 15 * time.Second}},
		"a busy distant rack":         {first: pinged{distance: 80 * ms, delay: 100 * ms}},
		"a little slower":             {first: pinged{delay: 15 * ms}},
		"more traffic":                {first: pinged{delay: 200 * ms, bytesPerSecond: 100 << 20}},
		"no write waits":              {first: pinged{delay: 200 * ms, isPunctual: true}},
	} {
		r := judgePings(threeNodes(t), [2]pinged{c.first, c.other})
		isOtherVerdict := r != nil && (r.Node != 0 || r.Reason != message.FollowerSlow)
		if (r != nil) != c.isSick || isOtherVerdict {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func slowFollower(n message.NodeID) *message.ProbationRecord {
	return &message.ProbationRecord{Node: n, Probation: message.Probation{Reason: message.FollowerSlow, Count: 1}}
}

func TestASlowFollowerStaysOutUntilItIsClearlyQuick(t *testing.T) {
	for delay, returns := range map[time.Duration]bool{200 * ms: false, 15 * ms: false, 0: true} {
		r := judgePings(threeNodes(t, slowFollower(0)), [2]pinged{{delay: delay, isPunctual: true}})
		if (r != nil) != returns {
			t.Errorf("with a delay of %v: %+v", delay, r)
		}
	}
}

func TestOnlyAMinorityStepsAsideAsSlow(t *testing.T) {
	img := threeNodes(t, &message.BrokerRecord{Node: 3}, slowFollower(3))
	if r := judgePings(img, [2]pinged{{delay: 200 * ms}}); r != nil {
		t.Errorf("%+v", r)
	}
}
