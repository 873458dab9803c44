package rights

import (
	"fmt"
	"strings"
	"testing"
)

// Alice uses the stream orders, calls the service at svc, and may subscribe to all of own. and cmd.
func TestMessagesGoOnlyWhereTheClientMayPublish(t *testing.T) {
	img := with(streams("orders", "log"), rule(true, everything, "orders"), rule(true, read, "log"), rule(true, write, "svc"),
		rule(true, write, "open"), prefixed(rule(true, read, "own.")), prefixed(rule(true, read, "cmd.")), rule(false, write, "cmd.run"),
		administrator("alice"))
	rules := NewRules(policy("false"), false).For(img)
	// passes reports whether the server gets a message, after the client has subscribed.
	passes := func(to, reply, body string) (v verdict) {
		s := NewSession("")
		s.Restrict(rules, alice, "key")
		s.FromClient(nil, []byte("SUB own.a 1\r\nSUB cmd.* 2\r\nSUB log.* 3\r\n"))
		got := s.FromClient(nil, fmt.Appendf(nil, "PUB %s %s %d\r\n%s\r\n", to, reply, len(body), body))
		v.Allowed = strings.Contains(string(got), "PUB "+to)
		return v
	}
	const always = "_INBOX.a open -own.b -other -$JS.API.STREAM.PURGE.orders -_TROUPE.a.b.c "
	const strict = always + "-own.a -cmd.run -log.1"
	for to, replies := range map[string]string{
		"orders.1":                   strict,
		pullPrefix + "orders.c":      strict,
		"$JS.ACK.orders.c.1.1.1.1.0": strict,
		"svc":                        always + "own.a -cmd.run -log.1",
		streamPrefix + "INFO.orders": always + "own.a cmd.run", // only her connection gets the response
	} {
		check(t, to+" with the reply", func(reply string) verdict { return passes(to, reply, "") }, replies)
	}
	for to, body := range map[string]string{
		"CONSUMER.CREATE.orders":           `{"config":{"deliver_subject":%q}}`,
		"CONSUMER.CREATE.orders.c":         `{"Config":{"Deliver_Subject":%q},"config":{}}`,
		"CONSUMER.DURABLE.CREATE.orders.c": `{"config":{"deliver_subject":%q}}`,
		"STREAM.SNAPSHOT.orders":           `{"deliver_subject":%q}`,
	} {
		check(t, to+" to", func(s string) verdict { return passes(apiPrefix+to, "_INBOX.a", fmt.Sprintf(body, s)) }, strict)
	}
}

func TestDeliverSubjectsAreCheckedBesideFilters(t *testing.T) {
	check(t, "send", sending(with(streams("pay"), rule(false, everything, "pay.boss"), rule(false, write, "cmd.run"))),
		strings.ReplaceAll(`@"open"}} -@"cmd.run"}}`, "@",
			apiPrefix+`CONSUMER.CREATE.pay|{"config":{"filter_subject":"pay.a","deliver_subject":`))
}
