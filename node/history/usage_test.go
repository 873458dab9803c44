package history

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message/usage"
)

func TestAUsersRateFollowsItsTrafficAndAnIdleUserMakesRoom(t *testing.T) {
	now, ledger := time.Now(), usage.NewTraffic(1)
	s := usageRates{last: now}
	for range 200 {
		now = now.Add(step)
		ledger.OfUser("User:ann").Add(usage.In, 2000, 20)
		s.record(now, ledger)
	}
	if ann := s.ofUsers()["ann"]; math.Abs(ann.BytesIn-1000) > 1 || ann.TotalIn != 400_000 || ann.BytesOut != 0 {
		t.Errorf("got %+v", ann)
	}
	s.record(now.Add(userKeptFor+step), ledger)
	ledger.OfUser("User:bob").Add(usage.In, 1, 1)
	if all := ledger.Users.All(); len(all) != 1 || all["bob"] == nil || len(s.users) > 0 {
		t.Errorf("after a day, there are %v and %v", all, s.users)
	}
}
