package audit

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
)

func newLog(t *testing.T) (*Log, *bytes.Buffer) {
	written := &bytes.Buffer{}
	l := New(slog.New(slog.NewTextHandler(written, nil)))
	t.Cleanup(l.Flush)
	return l, written
}

func user(name string) Client {
	return Client{Listener: "CLIENTS", Principal: "User:" + name, Remote: "192.0.2.1:4000"}
}

func read(topic string) access.Action {
	return access.Action{Operation: kmsg.ACLOperationRead, Type: kmsg.ACLResourceTypeTopic, Name: topic}
}

func expectLines(t *testing.T, written *bytes.Buffer, text string, want int) {
	t.Helper()
	if got := strings.Count(written.String(), text); got != want {
		t.Errorf("%d lines have %q, want %d:\n%.2000s", got, text, want, written)
	}
}

// TestRepetitionsAreCounted checks that their number is written after a minute, although nothing
// else happens.
func TestRepetitionsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, written := newLog(t)
		for range 5 {
			l.Denied(user("anna"), "Fetch", read("orders"), "no rule allows it")
		}
		l.mu.Lock() // orders these reads before the timer's write
		expectLines(t, written, "\n", 1)
		l.mu.Unlock()
		time.Sleep(interval)
		synctest.Wait()
		expectLines(t, written, `resource=TOPIC:orders rule="no rule allows it" count=4`, 1)
		expectLines(t, written, "\n", 2)
	})
}

// TestEveryRefusedUserIsNamed checks users who share an address, and the subject of a certificate.
func TestEveryRefusedUserIsNamed(t *testing.T) {
	l, written := newLog(t)
	for _, name := range []string{"anna", "ben", "anna"} {
		l.LoginFailed(user(""), name, "wrong user or password")
		refused := []*x509.Certificate{{Subject: pkix.Name{CommonName: name}}}
		l.HandshakeFailed(user(""), &tls.CertificateVerificationError{UnverifiedCertificates: refused, Err: x509.UnknownAuthorityError{}})
	}
	for _, want := range []string{"user=anna", "user=ben", `user="CN=anna"`, `user="CN=ben"`} {
		expectLines(t, written, want, 1)
	}
}

// TestChangesAreNoRepetitions checks that a change which is undone and made again has three lines.
func TestChangesAreNoRepetitions(t *testing.T) {
	l, written := newLog(t)
	for _, text := range []string{"add", "remove", "add"} {
		l.Changed(user("root"), "CreateACLs", Change{Action: access.OnCluster(kmsg.ACLOperationAlter), Text: text})
	}
	expectLines(t, written, "result=done", 3)
}

// TestFloodsHideNobody checks that clients can fill neither the log nor the memory, and that the
// refusal of another one still has its line.
func TestFloodsHideNobody(t *testing.T) {
	l, written := newLog(t)
	for i := range 4 * sourceEventsMax {
		l.Denied(user("mallory"), "Fetch", read(fmt.Sprint(i, strings.Repeat("x", 1000))), "")
	}
	for i := range 2 * sourcesMax {
		l.LoginFailed(Client{Remote: fmt.Sprint("host-", i)}, "root", "")
	}
	l.Denied(user("anna"), "Fetch", read("orders"), "")
	l.Flush()
	expectLines(t, written, "principal=User:mallory", sourceEventsMax+2)
	expectLines(t, written, fmt.Sprintf("count=%d\n", 3*sourceEventsMax-1), 1)
	expectLines(t, written, strings.Repeat("x", textBytesMax), 0)
	expectLines(t, written, loginFailed, sourcesMax+2)
	expectLines(t, written, "principal=User:anna", 1)
}
