package polling

import (
	"testing"
	"time"
)

func TestHorizon(t *testing.T) {
	const unknown = -1
	a, b := Transaction{ID: "a"}, Transaction{ID: "b"}
	aged := Transaction{ID: "a", Age: 3 * time.Second, HasAge: true}
	statement := Transaction{Age: 2 * time.Second, HasAge: true}
	continued := func(id string) Transaction { return Transaction{ID: id, CanContinue: true} }
	// The listings are at the seconds 10, 20 and so on.
	for name, c := range map[string]struct {
		listings [][]Transaction
		want     []int
	}{
		"none":         {[][]Transaction{{}, {}}, []int{10, 20}},
		"hidden start": {[][]Transaction{{a}, {a, b}, {b}, {}}, []int{unknown, unknown, 10, 40}},
		"known start":  {[][]Transaction{{aged}, {aged}, {}}, []int{7, 7, 30}},
		"prepared":     {[][]Transaction{{}, {a}, {continued("x")}, {continued("y")}}, []int{10, 10, 10, 30}},
		"statement":    {[][]Transaction{{statement}, {continued("x")}, {statement}}, []int{8, 8, 20}},
	} {
		var h horizon
		start := time.Now()
		for i, found := range c.listings {
			h.advance(start.Add(time.Duration(i+1)*10*time.Second), startMargin, found)
			got := int(h.at.Sub(start).Round(time.Second) / time.Second)
			if h.at.IsZero() {
				got = unknown
			}
			if got != c.want[i] {
				t.Errorf("%s: the horizon after listing %d is %d, want %d", name, i, got, c.want[i])
			}
		}
	}
}
