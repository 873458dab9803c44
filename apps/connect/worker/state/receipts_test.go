package state

import "testing"

func TestWhetherACopyCoversAReceipt(t *testing.T) {
	for name, c := range map[string]struct {
		log  Replacement
		want bool
	}{
		"committed":               {Replacement{0, 12, SeenCommitted}, true},
		"aborted or overwritten":  {Replacement{0, 50, SeenLost}, false},
		"no partition":            {Replacement{}, false},
		"ends before the record":  {Replacement{0, 10, Unseen}, false},
		"ends before the marker":  {Replacement{0, 11, Unseen}, false},
		"compacted":               {Replacement{0, 12, Unseen}, true},
		"expired":                 {Replacement{11, 11, Unseen}, true},
		"only older ones expired": {Replacement{10, 10, Unseen}, false},
	} {
		if got := (Receipt{Offset: 10}).IsCovered(c.log); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestWhatHasBecomeOfTheLogOfAReceipt(t *testing.T) {
	was := Home{"east", "a", 3}
	for name, c := range map[string]struct {
		now                   Home
		isDeleted, isReplaced bool
	}{
		"an election":    {Home{"east", "a", 4}, false, false},
		"deleted":        {Home{Cluster: "east"}, true, false},
		"restored alone": {Home{"east", "b", 10003}, false, true},
		"created again":  {Home{"east", "b", 0}, true, false},
		"a promotion":    {Home{"west", "a", 4}, false, true},
		"never copied":   {Home{Cluster: "west"}, false, true},
		"a failback":     {Home{"east", "a", 10005}, false, true},
	} {
		if was.IsDeleted(c.now) != c.isDeleted || was.IsReplaced(c.now) != c.isReplaced {
			t.Errorf("%s: deleted %v, replaced %v", name, was.IsDeleted(c.now), was.IsReplaced(c.now))
		}
	}
}
