package quota

import (
	"strconv"
	"testing"
	"time"
)

func TestAccountsOfPastClientsAreForgottenButDebtsAreNot(t *testing.T) {
	var a Accounts
	now, debtor := time.Unix(1_700_000_000, 0), Limit{Rate: 1, account: "debtor"}
	a.Use(debtor, 2001, time.Second, now)
	for i := range 1000 {
		now = now.Add(time.Second)
		a.Use(Limit{Rate: 100, account: strconv.Itoa(i)}, 10, time.Second, now)
	}
	if n := len(a.recent) + len(a.older); n > 125 {
		t.Errorf("%d accounts are kept, want those of two minutes", n)
	}
	if wait := a.Use(debtor, 0, time.Second, now); wait != 1000*time.Second {
		t.Errorf("the debtor waits for %v", wait)
	}
}
