package rights

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
)

// about changes a rule's principal, and its host if one follows an @.
func about(who string, r *message.ACLRecord) *message.ACLRecord {
	name, host, hasHost := strings.Cut(who, "@")
	r.Principal = "User:" + name
	if hasHost {
		r.Host = host
	}
	return r
}

func administrator(who string) *message.ACLRecord {
	r := about(who, rule(true, kmsg.ACLOperationAlter, message.ClusterResource))
	r.ResourceType = kmsg.ACLResourceTypeCluster
	return r
}

func TestRepublishAvoidsWhatItsCreatorIsDenied(t *testing.T) {
	img := with(streams("own", "half"), defined("half", `{},"restoring":true`), rule(false, write, "gone"),
		prefixed(rule(false, write, "ow-")), rule(false, write, "half"))
	send := sending(img)
	check(t, "republish to", func(to string) verdict { return send(streamPrefix + `CREATE.new|{"republish":{"dest":"` + to + `"}}`) },
		"own.> feed.> -gone.> -ow-1.x -*.* -half.> -$JS.ACK.> -$JS.API.> -_TROUPE.>")
	check(t, "republish to", func(to string) verdict { return clientOf(img, "true").republish(to) }, "own.1 -half.1")
	check(t, "republish to", clientOf(with(streams("own"), rule(false, write, "*")), "true").republish, "-feed.> -*")
}

func TestStreamsTakeNoRepublishOfADeniedAdministrator(t *testing.T) {
	before := with(streams("own"), defined("own", `{"republish":{"dest":"feed.>"}}`))
	root := access.Client{Principal: "User:root"}
	for _, c := range []struct {
		administrator, denied string
		allowed               bool
	}{
		{"ops", "ops", false}, {"ops", "*", false}, {"*", "ops", false}, {"ops@192.0.2.1", "ops", false}, {"ops", "*@192.0.2.1", false},
		{"ops", "guest", true}, {"root", "root", true}, {"ops@192.0.2.1", "ops@192.0.2.2", true},
	} {
		img := with(before, administrator(c.administrator), about(c.denied, rule(false, write, "pay")))
		s := NewSession("")
		s.Restrict(NewRules(policy("false"), false).For(img), root, "key")
		sent := "PUB " + streamPrefix + "CREATE.pay 23\r\n" + `{"subjects":["feed.a"]}` + lineEnd
		_, d, advice := DecideSettings(policy("false"), img, root, "pay", "feed.a", "")
		if passed := string(s.FromClient(nil, []byte(sent))) == sent; passed != c.allowed || d.Allowed != c.allowed {
			t.Errorf("%+v: allowed over NATS: %v, over Kafka's protocol: %v", c, passed, d.Allowed)
		}
		if !c.allowed && !strings.HasPrefix(advice, "own republishes") {
			t.Errorf("%+v: the advice is %q", c, advice)
		}
		if _, d, _ := DecideSettings(policy("false"), img, root, "pay", "pay.>", ""); !d.Allowed {
			t.Errorf("%+v: other subjects are refused", c)
		}
	}
}

func TestNewStreamsNeedWriteToTakeARepublish(t *testing.T) {
	img := with(streams("own"), defined("own", `{"republish":{"dest":"feed.>"}}`), rule(true, read, "own"), rule(true, write, "hers"))
	check(t, "create", func(name string) verdict {
		return clientOf(img, "false").configure(name, false, []byte(`{"subjects":["feed.>"]}`))
	}, "hers -other")
}

func TestHeadersNeedTheirRightsWhereCopiesAreRepublished(t *testing.T) {
	img := with(streams("in", "copy", "pay"), rule(false, remove, "pay"), rule(false, remove, "copy"))
	const source = `{"sources":[{"name":"in"}]`
	check(t, "send", sending(with(img, defined("copy", source+`}`))), "in.1||Nats-Rollup:all")
	check(t, "send", sending(with(img, defined("copy", source+`,"republish":{"dest":"pay.>"}}`))), "in.1 -in.1||Nats-Rollup:all")
}
