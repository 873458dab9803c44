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

func TestOwnReadsExcuseAWaitUntilNothingIsSynced(t *testing.T) {
	for name, c := range map[string]struct {
		synced, read int64 // in each tick
		want         time.Duration
	}{
		"hanging":           {0, 0, 2 * time.Second},
		"a few reads":       {0, 100 << 10, 2 * time.Second},
		"only writes hang":  {0, 5 << 20, stuckRecovery},
		"busy with reading": {1, 5 << 20, 0},
	} {
		var p Prober
		var noticed time.Duration
		p.Suspect(0)
		p.StartProbe()
		for i := int64(0); i < 60 && noticed == 0; i++ {
			p.Transferred(1000+i*c.synced, 1<<30+i*c.read)
			if p.Tick(Tick).Waiting >= 2*time.Second {
				noticed = p.now
			}
		}
		if noticed != c.want {
			t.Errorf("%s: a hang shows after %v, want %v", name, noticed, c.want)
		}
	}
}
