//go:build integration

package teams

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/wait"
)

func (n *node) dialWithPassword(user, password string) *wire {
	w := n.dial()
	w.request(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-512"})
	session, next, err := scram.Auth{User: user, Pass: password}.AsSha512Mechanism().Authenticate(n.t.Context(), "")
	for done := false; !done && err == nil; {
		r := w.request(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: next})
		done, next, err = session.Challenge(r.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes)
	}
	must(n.t, err)
	return w
}

func (w *wire) isOpen() bool { return w.request(&kmsg.MetadataRequest{Version: 1}) != nil }

// restart adds settings.
func (n *node) restart(settings ...string) {
	n.Signal(syscall.SIGTERM)
	n.Wait()
	for _, s := range settings {
		n.Args = append(n.Args, "--set", s)
	}
	n.Start()
}

func (n *node) setPassword(user, password string) {
	all, err := kadm.NewClient(n.root).AlterUserSCRAMs(n.t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	must(n.t, err)
	must(n.t, all.Error())
}

func TestAChangedPasswordEndsItsConnections(t *testing.T) {
	t.Parallel()
	n := start(t, "super.users=User:root;User:ann")
	n.createTopics("orders")
	n.setPassword("ann", "old")
	n.setPassword("bob", "old")
	idle, waiting, other := n.dialWithPassword("ann", "old"), n.dialWithPassword("ann", "old"),
		n.dialWithPassword("bob", "old")
	byOAuth := n.dial()
	byOAuth.logIn(n.Token("ann"))
	fetched := make(chan kmsg.Response)
	go func() { fetched <- waiting.request(fetchOf("orders", 1, time.Hour)) }()
	expect(t, n.run("", "user", "password", "ann", "--new-password-file", file(t, "new"),
		"--user", "ann", "--password-file", file(t, "old")))
	n.produce("orders")
	if got := <-fetched; got != nil || idle.isOpen() {
		t.Errorf("the old password still works, and has fetched %+v", got)
	}
	if !other.isOpen() || !byOAuth.isOpen() || !n.dialWithPassword("ann", "new").isOpen() {
		t.Error("another login has ended")
	}
	n.troupe("doctor --json", "!old-passwords-stay")
}

const unsignedModule = "listener.name.plaintext.oauthbearer.sasl.jaas.config=" +
	"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"

func TestANewClusterTakesUnsignedTokensOnlyIfAsked(t *testing.T) {
	t.Parallel()
	for _, public := range []string{"--set=registry.listener=0.0.0.0:0", "--listeners=PLAINTEXT://0.0.0.0:0"} {
		n := newNode(t, "sasl.oauthbearer.jwks.endpoint.url=", unsignedModule)
		n.Args = append(n.Args, public)
		for range 2 { // the second start finds a cluster
			if n.TryStart() == nil {
				t.Fatalf("the node starts with %s", public)
			}
			n.Wait()
		}
		expect(t, n.Log(), "sasl.oauthbearer.allow.unsigned.tokens=true")
		n.Args = append(n.Args, "--set", "sasl.oauthbearer.allow.unsigned.tokens=true")
		n.Start()
		n.Kill()
	}
}

// findInFiles returns a file in a directory that has a text; empty if none has.
func findInFiles(t *testing.T, dir, text string) (found string) {
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(text)) {
			found = path
		}
		return nil
	}))
	return found
}

// mirrorOf starts a source with one record, and returns the flags by which a mirror reaches it.
func mirrorOf(t *testing.T) (source *node, from string) {
	source = start(t, "super.users=User:root;User:copier")
	source.createTopics("orders")
	source.setPassword("copier", sourcePassword)
	return source, " --from " + source.Addr + " --from-config " +
		file(t, "security.protocol=SASL_PLAINTEXT\nsasl.username=copier\nsasl.password="+sourcePassword)
}

const sourcePassword = "only-the-source-knows"

func (n *node) awaitCopies(count int64) {
	n.t.Helper()
	client := kadm.NewClient(n.NewClient(n.t, byPassword("root", password)))
	wait.Equal(n.t, patience, count, func() int64 {
		ends, _ := client.ListEndOffsets(n.t.Context(), "orders")
		return ends["orders"][0].Offset
	})
}

func TestAMirrorsLoginIsEncrypted(t *testing.T) {
	t.Parallel()
	source, from := mirrorOf(t)
	n := start(t)
	n.troupe("mirror create main" + from)
	n.awaitCopies(1)
	n.restart("mirror.login.key=first")
	source.produce("orders")
	n.awaitCopies(2)
	n.troupe("mirror update main" + from)

	n.restart("mirror.login.key=second")
	wait.Until(t, patience, "the status names the key", func() bool {
		return strings.Contains(n.run("", "mirror", "status", "main", "--command-config", file(t, rootProperties)),
			"mirror.login.old.key")
	})
	n.restart("mirror.login.old.key=first")
	source.produce("orders")
	n.awaitCopies(3)
	if path := findInFiles(t, n.Data, sourcePassword); path != "" {
		t.Errorf("%s has the password", path)
	}
	n.restart("mirror.login.old.key=")
	n.troupe("mirror delete main --yes --with-topics")
}
