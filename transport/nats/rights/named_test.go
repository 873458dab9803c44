package rights

import "testing"

func TestDeniedTopicsKeepTheSubjectsThatNameThem(t *testing.T) {
	img := with(streams("orders"), rule(false, everything, "cards"), rule(false, everything, "KV_vault"),
		prefixed(rule(false, everything, "OBJ_hr")))
	const subjects = `orders.1 cardsharp.1 a.cards $KV.open.k $KV.hr.k $O.vault.C.1 -cards -cards.1 -$KV.vault.k -$O.hr2.C.1`
	for _, c := range []*client{clientOf(img, "true"), clientOf(with(img, rule(true, everything, "*")), "false")} {
		check(t, "receive", receiving(c), subjects)
		check(t, "publish", c.publish, subjects)
		check(t, "subscribe", subscribing(c, ""), "> *.1 $KV.> $KV.*.k -cards.> -$KV.vault.> -$O.hr.>")
		check(t, "join", subscribing(c, "group"), "other.* $KV.open.* -cards.* -*.a.b -$KV.*.k -$O.>")
		check(t, "republish to", c.republish, "feed.> $KV.open.> -$KV.vault.> -$KV.*.k -$O.>")
		taking := func(topic string) func(string) verdict {
			return func(filter string) verdict { return c.define(topic, false, &plan{Subjects: []string{filter}}) }
		}
		check(t, "take", taking("other"), "other.> $KV.open.> -cards.> -*.a.b -$KV.vault.> -$O.*.C.>")
	}
}

// A stream's own rules decide on its subjects, whichever topic they name.
func TestStreamsDecideOnSubjectsThatNameAnotherTopic(t *testing.T) {
	c := clientOf(with(streams("$KV"), rule(false, read, "KV_vault")), "true")
	check(t, "receive", receiving(c), "$KV.vault.k")
	check(t, "join", subscribing(c, "group"), "$KV.vault.*")
}

func TestRequestsForADomainAreReserved(t *testing.T) {
	img := with(streams("API"), rule(true, everything, "*"))
	c := clientOf(img, "false")
	const reserved = "-$JS.troupe.API.INFO -$JS.hub.API.$KV.vault.k "
	check(t, "publish", c.publish, reserved+"$JS.ACK.API.c.1.1.1.1.0 $JS.hub.other")
	check(t, "receive", receiving(c), reserved)
	check(t, "subscribe", subscribing(c, ""), reserved+"-$JS.*.API.> $JS.>")
	check(t, "reply to", c.direct, reserved)
	check(t, "republish to", c.republish, reserved+"-$JS.hub.>")
	c.super = true
	check(t, "publish as a super user", c.publish, reserved)
}

// Clients remove the chunks of an object by a purge, and a bucket's key by a roll-up.
func TestRightsOnBuckets(t *testing.T) {
	img := with(streams("OBJ_files"), rule(false, remove, "OBJ_files"))
	check(t, "send", sending(img), `OBJ_files.C.1 OBJ_files.M.1||Nats-Rollup:sub -$JS.API.STREAM.PURGE.OBJ_files|{"filter":"OBJ_files.C.1"}`)
}
