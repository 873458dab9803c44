package audit

import (
	"fmt"
	"log/slog"
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func logWithRoster(img **image.Image) *Log {
	discard := slog.New(slog.DiscardHandler)
	return NewSplit(discard, discard, NewRoster(func() *image.Image { return *img }))
}

func TestNamesAreOfferedUntilTheyAreStored(t *testing.T) {
	img := image.Empty()
	l, ann := logWithRoster(&img), message.Person{Principal: "User:1", Names: []string{"ann"}}
	expect := func(isStored bool, want ...message.Person) {
		t.Helper()
		var got []message.Person
		l.Roster().StoreNames(func(people []message.Person) bool {
			got = people
			return isStored
		})
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	l.LoggedIn(Client{Principal: ann.Principal, Names: ann.Names})
	l.Roster().NoteVisitor(protocol.Visitor{Principal: "User:root", Names: ann.Names, Port: "console"})
	expect(false, ann)
	expect(true, ann)
	img, _, _ = img.Apply(1, &message.PersonRecord{Person: ann})
	l.LoggedIn(Client{Principal: ann.Principal, Names: ann.Names})
	expect(true)
	if name := l.Roster().nameOf("User:root"); name != "" {
		t.Errorf("a visitor has named the user %s", name)
	}
}

func TestAFullRosterKeepsOpenConnections(t *testing.T) {
	img := image.Empty()
	l := logWithRoster(&img)
	closed := l.Roster().Connected(Client{Principal: "User:ann", Listener: "NATS"})
	for i := range 2 * rosterMax {
		l.Roster().noteLogin(Client{Principal: fmt.Sprint("User:", i), Names: []string{"somebody"}})
	}
	if r := l.Roster(); len(r.entries) != rosterMax || len(r.unstored) != rosterMax-1 {
		t.Errorf("the roster has %d entries and %d names to store", len(r.entries), len(r.unstored))
	}
	for _, want := range []int{1, 0} {
		if got := l.Roster().Covered(&message.Block{Name: "ann"}); len(got) != 1 || got[0].Connections != want {
			t.Fatalf("got %+v, want %d connections", got, want)
		}
		closed()
	}
}
