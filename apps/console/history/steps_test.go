package history

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestTheEndOfAGraphIsAsSmoothAsTheRest(t *testing.T) {
	h := &admin.History{}
	for at := 0; at <= 602; at += 2 {
		rate := float64(at % 4 * 10) // a producer that sends every four seconds
		if at < 482 {
			rate = 10
		}
		if at >= 482 || at%20 == 0 {
			h.Times = append(h.Times, time.Unix(int64(at), 0))
			h.RecordsIn = append(h.RecordsIn, rate)
			h.Lag = append(h.Lag, float64(at))
		}
	}
	if got := RecordsGraph(h).Series[0].Values; !slices.Equal(got, slices.Repeat([]float64{10}, 31)) {
		t.Errorf("the rates are %v", got)
	}
	if got := LagGraph(h).Series[0].Values[28:]; !slices.Equal(got, []float64{560, 580, 602}) {
		t.Errorf("the lags end in %v", got)
	}
	if young := LagGraph(&admin.History{Times: h.Times[40:50], Lag: h.Lag[40:50]}); len(young.Times) != 10 {
		t.Errorf("a young graph has the times %v", young.Times)
	}
}
