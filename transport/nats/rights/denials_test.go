package rights

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

const everything = kmsg.ACLOperationAll

// sending decides on SUBJECT|BODY or SUBJECT||HEADER as a session of alice does, who has all rights
// that no rule denies.
func sending(img *image.Image) func(string) verdict {
	rules := NewRules(policy("true"), false).For(with(img, rule(true, everything, "*")))
	return func(text string) (v verdict) {
		parts := strings.Split(text+"||", "|")
		header := ""
		if parts[2] != "" {
			header = "NATS/1.0\r\n" + parts[2] + "\r\n\r\n"
		}
		s := NewSession("")
		s.Restrict(rules, alice, "key")
		sent := fmt.Sprintf("HPUB %s %d %d\r\n%s%s\r\n", parts[0], len(header), len(header+parts[1]), header, parts[1])
		v.Allowed = string(s.FromClient(nil, []byte(sent))) == sent
		return v
	}
}

func defined(topic, config string) *message.ConfigRecord {
	return &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: topic}, Key: "nats.stream",
		Value: new(`{"config":` + config + `}`)}
}

func TestDeniedSubjectsInStreams(t *testing.T) {
	img := with(streams("pay", "orders", "copy"), defined("copy", `{"sources":[{"name":"pay"}]}`),
		defined("pay", `{"republish":{"src":"pay.>","dest":"feed.>"}}`))
	for _, denied := range []*message.ACLRecord{rule(false, everything, "pay.boss"), prefixed(rule(false, everything, "pay.bo"))} {
		img := with(img, denied)
		check(t, "send", sending(img), strings.ReplaceAll(`pay.anna -pay.boss
			@DIRECT.GET.pay.pay.anna -@DIRECT.GET.pay.pay.boss -@DIRECT.GET.pay.pay.* -@DIRECT.GET.copy|{"seq":1} @DIRECT.GET.orders|{"seq":1}
			@DIRECT.GET.pay|{"multi_last":["pay.anna"]} -@DIRECT.GET.pay|{"multi_last":["pay.anna",""]} -@DIRECT.GET.pay:0|{"seq":1}
			@STREAM.MSG.GET.pay|{"last_by_subj":"pay.anna"} -@STREAM.MSG.GET.pay|{"seq":1,"multi_last":["pay.anna"]}
			-@STREAM.MSG.GET.pay|{"next_by_subj":"*.boss"} @STREAM.INFO.pay -@STREAM.INFO.pay|{"subjects_filter":">"}
			@CONSUMER.CREATE.pay.c|{"config":{"filter_subject":"pay.anna"}} -@CONSUMER.CREATE.pay.c|{"config":{}}
			-@CONSUMER.DURABLE.CREATE.pay.c|{"config":{"filter_subjects":["pay.anna","pay.boss"]}}
			-@CONSUMER.MSG.NEXT.pay.c -@CONSUMER.MSG.NEXT.copy.c @CONSUMER.MSG.NEXT.orders.c -@STREAM.SNAPSHOT.pay
			@STREAM.PURGE.pay|{"filter":"pay.anna"} -@STREAM.PURGE.pay -@STREAM.MSG.DELETE.pay -@STREAM.DELETE.pay
			-@STREAM.UPDATE.pay|{"subjects":["other"]} -@STREAM.CREATE.new|{"mirror":{"name":"copy"}}
			pay.anna||Nats-Schedule-Target:pay.ben -pay.anna||Nats-Schedule-Target:pay.boss -pay.anna||Nats-Schedule-Source:pay.boss
			-pay.anna||Nats-Rollup:all`, "@", apiPrefix))
		c := clientOf(with(img, rule(true, read, "*")), "false")
		check(t, "deliver", func(s string) verdict { return c.receive(s, "$JS.ACK.pay.c", true) }, "pay.anna -pay.boss")
		check(t, "receive", receiving(c), "pay.anna -pay.boss -feed.boss")
	}
}

func TestDeniedSubjectsAreNotConsumedAway(t *testing.T) {
	img := with(streams("jobs", "news", "log"), defined("jobs", `{"retention":"workqueue"}`), defined("news", `{"retention":"interest"}`),
		rule(false, everything, "jobs.secret"), rule(false, everything, "news.secret"), rule(false, everything, "log.secret"))
	check(t, "send", sending(img), strings.ReplaceAll(`-$JS.ACK.jobs.w.1.1.1.0.0 $JS.ACK.log.w.1.1.1.0.0 -@DELETE.news.c @DELETE.log.c
		-@RESET.news.c -@CREATE.news.c|{"config":{"filter_subject":"news.open"}} @CREATE.log.c|{"config":{"filter_subject":"log.open"}}`,
		"@", apiPrefix+"CONSUMER."))
}

func TestDeniedKeys(t *testing.T) {
	subjects := &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "KV_cfg"}, Key: "nats.subjects",
		Value: new("$KV.cfg.>")}
	check(t, "send", sending(with(streams("KV_cfg"), subjects, prefixed(rule(false, everything, "$KV.cfg.secret.")))),
		"$KV.cfg.open -$KV.cfg.secret.db $JS.API.DIRECT.GET.KV_cfg.$KV.cfg.open -$JS.API.DIRECT.GET.KV_cfg.$KV.cfg.secret.db")
}

func TestDenialsHoldForAdministrators(t *testing.T) {
	img := with(streams("pay", "log", "own"), rule(false, everything, "pay"), rule(false, remove, "log"),
		prefixed(rule(false, everything, "board.")), defined("pay", `{"republish":{"dest":"feed.>"}}`))
	check(t, "send", sending(img), strings.ReplaceAll(`@CREATE.new|{"subjects":["new.>"]} @UPDATE.own|{"max_msgs":1} @CREATE.log|{}
		-@UPDATE.pay|{"max_msgs":1} -@UPDATE.log|{"max_msgs":1} -@CREATE.new|{"subjects":["*.x"]} -@CREATE.new|{"subjects":["feed.a"]}
		-@RESTORE.new|{"config":{"subjects":["board.>"]}} -@CREATE.new|{"subject_transform":{"dest":"board.x"}}
		@CREATE.new|{"republish":{"dest":"own.>"}} -@CREATE.new|{"republish":{"dest":"pay.>"}} -@CREATE.new|{"republish":{"dest":"board.x"}}`,
		"@", streamPrefix))
	img = with(img, rule(true, everything, "*"))
	check(t, "set", func(text string) (v verdict) {
		subjects, definition, _ := strings.Cut(text, "|")
		v.Action, v.Decision, _ = DecideSettings(policy("false"), img, alice, "own", subjects, definition)
		return v
	}, `own.> -own.>,board.> -own.>|{"config":{"sources":[{"name":"pay"}]}} -own.>|{"config":{"republish":{"dest":"pay.>"}}}`)
}

func TestRollupOfAllNeedsTheRightToDelete(t *testing.T) {
	check(t, "send", sending(with(streams("log", "own"), rule(false, remove, "log"))),
		"log.1||Nats-Rollup:sub -log.1||Nats-Rollup:all -log.1||Nats-Rollup:ALL own.1||Nats-Rollup:all")
}

func TestHeadersNeedTheRightsForWhatTheyDo(t *testing.T) {
	img := with(streams("drop", "pay", "feed"), rule(false, read, "drop"), rule(false, read, "pay.boss"), rule(false, remove, "pay.log"),
		defined("feed", `{"republish":{"dest":"drop.>"}}`))
	check(t, "send", sending(img), strings.ReplaceAll(`drop.1||@Target:drop.2 -drop.1||@Source:drop.2 pay.1||@Source:pay.2
		-pay.1||@Source:pay.boss -feed.1||@Source:drop.2 -pay.1||@Rollup:all -pay.log||Nats-Rollup:sub -pay.1||Nats-Scheduler:pay.log`,
		"@", "Nats-Schedule-"))
	c := clientOf(with(img, rule(true, everything, "*")), "false")
	check(t, "ask", func(text string) verdict {
		s, header, _ := strings.Cut(text, "|")
		return c.payloadCheck(s, true, true)(c, []byte("NATS/1.0\r\nNats-"+header+"\r\n\r\n"), nil)
	}, strings.ReplaceAll(`pay.1|Incr:0 -pay.boss|Incr:0 -drop.1|Incr:0 -drop.1|Expected-Last-Msg-Id:a drop.1|@:0
		-drop.1|@-Subject:drop.2 pay.1|@-Subject:pay.2 -pay.1|@-Subject:pay.*`, "@", "Expected-Last-Subject-Sequence"))
}

func TestDenialsHoldThroughTransforms(t *testing.T) {
	img := with(streams("in", "pay", "copy"), defined("in", `{"subject_transform":{"src":"in.>","dest":"out.>"}}`),
		defined("copy", `{"sources":[{"name":"pay","subject_transforms":[{"src":"pay.>","dest":"old.>"}]}]}`),
		prefixed(rule(false, everything, "out.secret.")), rule(false, read, "pay.boss"))
	check(t, "send", sending(img), "in.open -in.secret.a $JS.API.DIRECT.GET.copy.copy.1 -$JS.API.DIRECT.GET.copy.old.boss")
	c := clientOf(with(img, rule(true, read, "*")), "false")
	check(t, "subscribe", subscribing(c, ""), "in.> -in.secret.a")
	check(t, "join", subscribing(c, "group"), "in.open -in.>")
	check(t, "receive", receiving(c), "in.open -in.secret.a")
	check(t, "deliver", func(s string) verdict { return c.receive(s, "$JS.ACK.copy.c", true) }, "copy.1 -old.boss")
}

func TestAdvisoriesNeedTheRightToReadTheirStream(t *testing.T) {
	img := with(streams("hr", "own"), rule(false, everything, "hr"))
	check(t, "send", sending(img), strings.ReplaceAll(`-@|{"subjects":["$JS.EVENT.>"]} -@|{"subjects":["$JS.EVENT.*.*.*.hr.*"]}
		@|{"subjects":["$JS.EVENT.*.*.*.own.*"]}`, "@", streamPrefix+"CREATE.new"))
	s := NewSession("")
	s.Restrict(NewRules(policy("true"), false).For(img), alice, "key")
	check(t, "receive", func(text string) (v verdict) {
		event, request, _ := strings.Cut(text, "|")
		body := fmt.Sprintf(`{"subject":"$JS.API.%s"}`, request)
		var got []byte
		for _, b := range fmt.Appendf(nil, "MSG $JS.EVENT.%s o1 %d\r\n%s\r\n", event, len(body), body) {
			got, _ = s.ToClient(got, []byte{b})
		}
		v.Allowed = strings.HasSuffix(string(got), body+lineEnd)
		return v
	}, `ADVISORY.STREAM.CREATED.own -ADVISORY.STREAM.CREATED.hr -METRIC.CONSUMER.ACK.hr.c -ADVISORY.API|STREAM.INFO.hr
		ADVISORY.API|STREAM.INFO.own -ADVISORY.API|STREAM.LIST ADVISORY.API|INFO -ADVISORY.API|CONSUMER.CREATE.hr.c.hr.key`)
}

func TestDenialsHoldForTheHistory(t *testing.T) {
	history := &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "old"}, Key: "nats.history",
		Value: new("pay.>,t.>,pay.> t.>")}
	before := with(streams("old", "copy", "own", "half"), defined("copy", `{"sources":[{"name":"old"}]}`), rule(false, read, "pay.boss"))
	restoring := defined("half", `{},"restoring":true`)
	check(t, "send", sending(with(before, history, restoring)), strings.ReplaceAll(`@DIRECT.GET.own|{"seq":1} -@DIRECT.GET.old|{"seq":1}
		-@DIRECT.GET.copy|{"seq":1} -@DIRECT.GET.half|{"seq":1} @DIRECT.GET.old.old.1 -@DIRECT.GET.old.t.boss -@STREAM.SNAPSHOT.old
		-@STREAM.INFO.old|{"subjects_filter":">"} -@STREAM.CREATE.new|{"mirror":{"name":"old"}} -@STREAM.UPDATE.old|{}`, "@", apiPrefix))
	if rules := NewRules(policy("true"), false).For(before); rules.For(with(before, history)) == rules {
		t.Error("another history has not changed the rules")
	}
}

func TestLeadingMessagesIntoAStreamNeedsWrite(t *testing.T) {
	img := with(streams("pay", "own", "copy"), rule(true, read, "*"), rule(true, write, "own"),
		defined("own", `{"republish":{"dest":"feed.>"}}`), defined("copy", `{"sources":[{"name":"own"}]}`))
	c := clientOf(img, "false")
	check(t, "configure", func(text string) verdict {
		name, body, _ := strings.Cut(text, "|")
		return c.configure(name, img.Topic(name) != nil, []byte(body))
	}, `new|{"republish":{"dest":"own.>"}} -new|{"republish":{"dest":"pay.>"}} -new|{"republish":{"dest":"*.x"}}
		pay|{"subjects":["pay.>","more.>"]} -pay|{"subjects":["pay.>","feed.>"]} -pay|{"sources":[{"name":"own"}]}
		own|{"sources":[{"name":"pay"}]} copy|{"sources":[{"name":"own"}],"max_msgs":1} new|{"mirror":{"name":"pay"}}`)
}
