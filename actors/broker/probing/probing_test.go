package probing

import (
	"testing"
	"time"
)

func TestADiskIsCongestedUntilAProbeIsQuick(t *testing.T) {
	var p Prober
	want := func(is bool, when string) {
		t.Helper()
		if p.IsCongested() != is {
			t.Errorf("%s, it is congested: %v", when, !is)
		}
	}
	p.Suspect(0)
	p.StartProbe()
	want(false, "when a probe begins")
	p.Tick(Tick)
	want(true, "while it waits")
	p.Tick(Tick)
	p.ProbeEnded(2*Tick, 0)
	want(true, "after a slow probe")
	p.StartProbe()
	p.ProbeEnded(time.Millisecond, 0)
	want(false, "after a quick probe")
}
