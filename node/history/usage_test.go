package history

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/usage"
)

func TestANewUserHasTheRateOfItsTopic(t *testing.T) {
	now, ledger := time.Now(), usage.NewTraffic(1)
	s := usageRates{last: now}
	ledger.Topics.Of("orders")
	for i := range 40 {
		now = now.Add(step)
		if i >= 10 && i < 30 {
			ledger.Topics.Of("orders").Add(usage.In, 2000, 200)
			ledger.OfUser("User:ann").Add(usage.In, 2000, 200)
		}
		s.record(now, ledger)
		topic, user := s.topics.of("orders"), s.ofUsers(image.Empty(), ledger)["ann"].Rates
		want, isSteady := map[int]float64{14: 100, 29: 100, 34: 0}[i]
		if topic != user || (isSteady && user.RecordsIn != want) {
			t.Errorf("step %d: the topic has %+v, and the user %+v", i, topic, user)
		}
	}
}

func TestAnIdleUserMakesRoom(t *testing.T) {
	now, ledger := time.Now(), usage.NewTraffic(1)
	s := usageRates{last: now}
	ledger.OfUser("User:ann").Add(usage.In, 2000, 20)
	s.record(now.Add(step), ledger)
	s.record(now.Add(userKeptFor+2*step), ledger)
	ledger.OfUser("User:bob").Add(usage.In, 1, 1)
	s.record(now.Add(userKeptFor+3*step), ledger)
	if all := ledger.Users.All(); len(all) != 1 || all["bob"] == nil || len(s.users) != 1 {
		t.Errorf("after a day, there are %v and %v", all, s.users)
	}
}
