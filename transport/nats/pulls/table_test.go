package pulls

import (
	"strconv"
	"testing"
)

func TestLostWaits(t *testing.T) {
	old, next := Leader{"s", 1, 4}, Leader{"s", 2, 5}
	for name, c := range map[string]struct {
		wait      Wait
		announced int
	}{
		"at the old leader":       {Wait{Leader: old}, 1},
		"early at the old leader": {Wait{Leader: old, IsEarly: true}, 1},
		"while the next loads":    {Wait{Leader: next}, 1},
		"early at the next":       {Wait{Leader: next, IsEarly: true}, 0},
		"another stream":          {Wait{Leader: Leader{"other", 1, 4}}, 0},
		"a push consumer":         {Wait{Leader: old, IsPush: true}, 1},
	} {
		var table Table
		table.Note(&Client{}, &Inbox{}, c.wait)
		if lost := table.Announced(next); len(lost) != c.announced {
			t.Errorf("%s: lost with an announcement: %v", name, lost)
		}
	}
}

func TestOnlyTheLastPullIsEnded(t *testing.T) {
	table, client, inbox, l := &Table{}, &Client{}, &Inbox{}, Leader{Stream: "s"}
	for i := range 20 {
		table.Note(client, inbox, Wait{Leader: l, To: strconv.Itoa(i)})
	}
	if lost := append(table.Announced(l), table.Announced(l)...); len(lost) != 1 || lost[0].To != "19" {
		t.Errorf("lost: %v", lost)
	}
}

func TestWaitsAreBounded(t *testing.T) {
	table, clients, inboxes := &Table{}, make([]Client, 40), make([]Inbox, 4000)
	for i := range inboxes {
		client, inbox := &clients[i/100], &inboxes[i]
		for k := range inboxWaitsMax + 1 {
			table.Note(client, inbox, Wait{Consumer: strconv.Itoa(k)})
		}
		if len(inbox.entries) > inboxWaitsMax || client.bytes > clientBytesMax || table.bytes > tableBytesMax {
			t.Fatalf("%d waits, %d bytes of the client, %d in all", len(inbox.entries), client.bytes, table.bytes)
		}
	}
	for i := range inboxes {
		table.Forget(&inboxes[i])
	}
	if table.bytes != 0 || clients[0].bytes != 0 || len(table.byStream) != 0 {
		t.Errorf("%d bytes are left", table.bytes)
	}
}

func TestAnnouncements(t *testing.T) {
	l := Leader{"a%2Eb:1", 2, 7}
	if got, ok := ParseLeader(l.Subject()); !ok || got != l {
		t.Errorf("parsed: %v", got)
	}
	for _, subject := range []string{"s.2.7", LeaderPrefix + ">", l.Subject() + ".8"} {
		if _, ok := ParseLeader(subject); ok {
			t.Errorf("%s is an announcement", subject)
		}
	}
	for known, want := range map[Leader]bool{l: false, {Node: 1, Epoch: 6}: false, {Node: 1, Epoch: 8}: true} {
		if l.IsReplacedBy(known) != want {
			t.Errorf("replaced by %v: %v", known, !want)
		}
	}
}

func TestOrderedPushConsumers(t *testing.T) {
	const push = `{"config":{"deliver_subject":"a","flow_control":true,`
	for request, want := range map[string]bool{
		push + `"ack_policy":"none","mem_storage":true}}`: true,
		push + `"ack_policy":"all","mem_storage":true}}`:  false,
		push + `"ack_policy":"none"}}`:                    false,
		push:                                              false,
	} {
		if _, ok := OrderedPushSubject([]byte(request)); ok != want {
			t.Errorf("%s: %v", request, ok)
		}
	}
}
