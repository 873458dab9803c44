package probation

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/broker/probing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

const ms = time.Millisecond

func threeNodes(t *testing.T, more ...message.MetadataRecord) *image.Image {
	var records []message.MetadataRecord
	for n := range message.NodeID(3) {
		records = append(records, &message.BrokerRecord{Node: n})
	}
	img, _, err := image.Empty().Apply(1, append(records, more...)...)
	if err == nil { // as from a snapshot
		img, _, err = image.Empty().Apply(1, img.Records()...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return img
}

// machine is a node whose syncs take usual, or stall with a chance.
type machine struct {
	usual, stall time.Duration
	chance       float64
	// starved is how long the process waits for a processor each time.
	starved        time.Duration
	bytesPerSecond int64
	// recovers is for how long the node recovers from its start.
	recovers time.Duration

	prober       probing.Prober
	took, endsAt time.Duration
}

func (m *machine) tick(now time.Duration, random *rand.Rand) *message.DiskReport {
	m.prober.Suspect(0)
	if m.prober.StartProbe() {
		m.took = m.usual + 2*m.starved
		if random.Float64() < m.chance {
			m.took += m.stall
		}
		m.endsAt = now + m.took
	}
	if now <= m.endsAt && m.endsAt < now+probing.Tick {
		m.prober.ProbeEnded(m.took, m.bytesPerSecond*now.Milliseconds()/1000)
	}
	if now < m.recovers {
		m.prober.Transferred(m.bytesPerSecond*now.Milliseconds()/1000, 0)
		m.prober.Recovering()
	}
	return m.prober.Tick(probing.Tick + m.starved)
}

// firstChange returns the first decision within twenty minutes.
func firstChange(img *image.Image, machines [3]machine, at time.Time) message.ProbationRecord {
	var j Judge
	random := rand.New(rand.NewPCG(1, 2))
	for now := time.Duration(0); now < 20*time.Minute; now += probing.Tick {
		for n := range machines {
			j.Reported(message.NodeID(n), machines[n].tick(now, random))
		}
		j.Advance(probing.Tick, img)
		if r := j.Decide(setting.Layers{}, at); r != nil {
			return *r
		}
	}
	return message.ProbationRecord{}
}

func TestOnlyADiskFarSlowerThanItsPeersIsSick(t *testing.T) {
	quick, slow, hanging := machine{usual: 2 * ms}, machine{usual: 1500 * ms}, machine{usual: time.Hour}
	stalling := func(chance float64) machine { return machine{usual: 2 * ms, stall: 250 * ms, chance: chance} }
	for name, c := range map[string]struct {
		first, others machine
		want          message.ProbationReason
	}{
		"hangs":                   {hanging, quick, message.DiskHangs},
		"hangs beside slow disks": {hanging, slow, message.DiskHangs},
		"slow":                    {machine{usual: 300 * ms}, quick, message.DiskSlow},
		"slow beside stalls":      {slow, stalling(0.1), message.DiskSlow},
		"erratic":                 {machine{stall: 1500 * ms, chance: 0.4}, quick, message.DiskSlow},

		"all hang":              {first: hanging, others: hanging},
		"all are slow":          {first: slow, others: machine{usual: 500 * ms}},
		"most are slow":         {first: quick, others: slow},
		"a spinning disk":       {first: machine{usual: 30 * ms}, others: machine{usual: ms / 10}},
		"rare stalls":           {first: stalling(0.05), others: stalling(0.05)},
		"frequent stalls":       {first: stalling(0.3), others: stalling(0.3)},
		"mostly stalls":         {first: stalling(0.6), others: stalling(0.6)},
		"stalls on a lone disk": {first: stalling(0.2), others: quick},
		"a starved processor":   {first: machine{usual: 2 * ms, starved: 200 * ms}, others: quick},
		"more traffic":          {first: machine{usual: 300 * ms, bytesPerSecond: 100 << 20}, others: quick},
	} {
		got := firstChange(threeNodes(t), [3]machine{c.first, c.others, c.others}, time.Time{})
		if got.Reason != c.want || got.Node != 0 {
			t.Errorf("%s: %+v, want %q", name, got, c.want)
		}
	}
}

func TestARecoveryExcusesOnlyADiskThatWorks(t *testing.T) {
	const always = time.Hour
	quick, hanging := machine{usual: 2 * ms}, machine{usual: time.Hour}
	for name, c := range map[string]struct {
		first, others machine
		want          message.ProbationReason
	}{
		"busy":               {first: machine{usual: 300 * ms, recovers: always}, others: quick},
		"a long queue":       {first: machine{usual: 4000 * ms, recovers: always}, others: quick},
		"a queue that moves": {first: machine{usual: 9000 * ms, recovers: always, bytesPerSecond: 1000}, others: quick},

		"hangs":                   {machine{usual: time.Hour, recovers: always}, quick, message.DiskHangs},
		"stays slow":              {machine{usual: 300 * ms, recovers: time.Minute}, quick, message.DiskSlow},
		"hangs beside recoveries": {hanging, machine{usual: 300 * ms, recovers: always}, message.DiskHangs},
	} {
		got := firstChange(threeNodes(t), [3]machine{c.first, c.others, c.others}, time.Time{})
		if got.Reason != c.want || got.Node != 0 {
			t.Errorf("%s: %+v, want %q", name, got, c.want)
		}
	}
}

func TestRelapsesAreCappedAndForgotten(t *testing.T) {
	img := threeNodes(t, &message.ProbationRecord{Probation: message.Probation{Count: 70}})
	for after, want := range map[time.Duration]time.Duration{
		5 * time.Hour: 16 * time.Minute,
		7 * time.Hour: 30 * time.Second,
	} {
		r := firstChange(img, [3]machine{{usual: time.Hour}}, time.UnixMilli(0).Add(after))
		if got := Length(r.Probation, setting.Layers{}); got != want {
			t.Errorf("after %v: %v, want %v", after, got, want)
		}
	}
}

func TestFencingsOfManyNodesBlameNoLink(t *testing.T) {
	img := threeNodes(t)
	var j Judge
	for range 5 {
		j.Unfenced(img.Broker(1))
		j.Unfenced(img.Broker(2))
		j.Advance(100*ms, img)
		if r := j.Decide(setting.Layers{}, time.Time{}); r != nil {
			t.Fatalf("%+v", r)
		}
	}
}

// Its recovery can last as long as the slow disk does, if that one leads what it has to copy.
func TestARecoveringNodeWithQuickProbesIsAWitness(t *testing.T) {
	slow := &message.DiskReport{Probes: 12, Span: slowSpan, Quartile: time.Second, Mean: time.Second}
	for probes, want := range map[int32]bool{5: false, 20: true} {
		if got := outrunsSlow(slow, &message.DiskReport{Probes: probes, Mean: time.Millisecond}); got != want {
			t.Errorf("with %d probes it is %v", probes, got)
		}
	}
}
