package rights

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var signatureLines = regexp.MustCompile(`SUB _TROUPE\.by\..*\n|UNSUB s.*\n`)

// play runs a session of alice, who may use the stream orders. In each step, > is followed by what
// the client sends and < by what the server sends, | ends a line, and => by what is passed on.
// Bytes arrive in random pieces. Signatures are left out.
func play(t *testing.T, steps ...string) {
	t.Helper()
	img := with(streams("orders", "secret"), rule(true, read, "orders"), rule(true, write, "orders"), rule(true, write, "drop"))
	rules := NewRules(policy("false"), false).For(img)
	rapid.Check(t, func(t *rapid.T) {
		s := NewSession(`"auth_required":true,`)
		s.Restrict(rules, alice, "key")
		for _, step := range steps {
			sent, want, _ := strings.Cut(strings.ReplaceAll(step[1:], "|", lineEnd), " => ")
			var got []byte
			for rest := []byte(sent); len(rest) > 0; {
				n := rapid.IntRange(1+len(sent)/100, len(sent)).Draw(t, "bytes")
				piece := rest[:min(n, len(rest))]
				rest = rest[len(piece):]
				var err error
				if step[0] == '>' {
					got = s.FromClient(got, piece)
				} else {
					got, err = s.ToClient(got, piece)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			got = signatureLines.ReplaceAll(got, nil)
			if string(got) != want {
				t.Fatalf("%.200q became %.200q, want %.200q", sent, got, want)
			}
		}
	})
}

func TestCredentialsStayInTheSession(t *testing.T) {
	play(t, `<INFO {"port":1} | => INFO {"auth_required":true,"port":1} |`,
		`>connect{"USER":"alice","pass":"secret","echo":false}| => CONNECT {"echo":false}|`,
		`>CONNECT {"user":"root"}|PING| => ?|`)
}

func TestErrorsKeepTheirPlace(t *testing.T) {
	play(t, ">ping|PUB secret.1 6|PING||pub\torders.1  2|ab|SUB secret.> 1|PING| => PING|PING|pub orders.1 2|ab|PING|PING|",
		`<PONG|PONG|PONG|PONG| => PONG|-ERR 'Permissions Violation for Publish to "secret.1"'|`+
			`-ERR 'Permissions Violation for Subscription to "secret.>"'|PONG|`)
}

func TestWithheldMessagesLeaveNoBytes(t *testing.T) {
	play(t, ">SUB orders.* 1|SUB _INBOX.a 2|UNSUB 1| => SUB orders.* o1|SUB _INBOX.a i2|UNSUB o1|",
		"<HMSG secret.1 o1 2 8||PONG||MSG orders.1 o1 r 1|a|MSG _INBOX.a o1 0||MSG _INBOX.a i2 0|| => MSG orders.1 1 r 1|a|MSG _INBOX.a 2 0||",
		"<MSG _TROUPE.other.32._INBOX.a o1 0||MSG orders.1 i2 $JS.ACK.secret.c 0|| => ")
}

// A private response counts for a subscription that is to end after one message.
func TestPrivateResponses(t *testing.T) {
	play(t, ">SUB _INBOX.a 7|UNSUB 7 1|PUB $JS.API.INFO _INBOX.a 0|| => "+
		"SUB _INBOX.a i7|UNSUB i7 1|SUB _TROUPE.key.> p|PUB $JS.API.INFO _TROUPE.key.37._INBOX.a 0||",
		"<MSG _TROUPE.key.37._INBOX.a p 2|{}| => MSG _INBOX.a 7 2|{}|",
		">PUB $JS.API.INFO _INBOX.a 0|| => UNSUB i7|PUB $JS.API.INFO _INBOX.a 0||")
}

// Alice may describe the stream drop, because she may write to it.
func TestKeysNeedTheRightToRead(t *testing.T) {
	const keys = ` 23|{"subjects_filter":">"}|`
	play(t, ">PUB $JS.API.STREAM.INFO.drop"+keys+"PUB $JS.API.STREAM.INFO.drop 0|| => PING|PUB $JS.API.STREAM.INFO.drop 0||",
		">PUB $JS.API.STREAM.INFO.orders"+keys+" => PUB $JS.API.STREAM.INFO.orders"+keys)
}

func TestPublishingWithoutRulesAllocatesNothing(t *testing.T) {
	s, sent, room := NewSession(""), []byte("PUB orders.1 _INBOX.a 2\r\nab\r\n"), make([]byte, 0, 100)
	if n := testing.AllocsPerRun(100, func() { s.FromClient(room, sent) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// Nothing follows a line that the server could read in another way than the session.
func TestMalformedLinesEndTheSession(t *testing.T) {
	for _, line := range []string{"", "PUB orders.1", "PUB orders.1 +1", "PUB orders.1 a b 1", "HPUB orders.1 2 1", "PUB orders.1\rsecret.1 0",
		"SUB orders.1\rsecret.1 1", "SUB orders.1", "HMSG secret.1 0 0", "PINGPUB", "CONNECT {"} {
		play(t, ">"+line+"|PUB orders.1 0|| => ?|")
	}
	play(t, ">PUB secret.1 999999999|PING| => PUB x 999999999|")
	play(t, ">"+strings.Repeat("y", 2*LineMax)+" => PUB "+strings.Repeat("x", LineMax+1)+"|")
}
