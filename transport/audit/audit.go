// Package audit writes the lines of a node's log that show who has logged in, who was refused and
// who has changed what. All ports of a node share one Log.
//
// Every change has a line. Everybody who reaches a port can cause refusals, so repetitions of one
// are counted, and a client that causes many different ones cannot hide those of others.
//
// Identical logins or denials within a minute are summarized in one extra line. Up to 250 distinct
// events a minute are logged per principal, or per address before login. The rest are only counted.
//
// While the node's output is blocked, administrative changes have their own 4 MiB buffer, and
// logins and denials share another, so other lines cannot displace them. A full buffer drops its
// oldest lines.
package audit

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// The messages of the lines.
const (
	loggedIn          = "client logged in"
	loginFailed       = "client not authenticated"
	connectionRefused = "connection refused"
	denied            = "access denied"
	changed           = "administration"
)

// Writes reports whether lines with this message are the audit log's. Their number is bounded
// already, and each may be the only trace of something, so a log handler must not drop them.
func Writes(message string) bool {
	return slices.Contains([]string{loggedIn, loginFailed, connectionRefused, denied, changed}, message)
}

// Client is whom a line is about.
type Client struct {
	// Listener is the name of the port: that of a Kafka listener, "NATS" or "HTTP".
	Listener string
	// Principal is like "User:alice". It is not used before a login.
	Principal string
	// Names are the readable names in the client's token. The log remembers them from its login.
	Names []string
	// Groups are in the line of a login.
	Groups *access.Groups
	// Remote is the client's address, with or without its port.
	Remote string
	// ID is the name that the client gives itself; empty if it has none.
	ID string
}

// host returns the client's address without its port.
func (c Client) host() string {
	if host, _, err := net.SplitHostPort(c.Remote); err == nil {
		return host
	}
	return c.Remote
}

// identify returns the attributes with which the lines about a principal begin.
func (l *Log) identify(who Client) []any {
	all := []any{"principal", shorten(who.Principal)}
	if name := l.roster.nameOf(who.Principal); name != "" {
		all = append(all, "name", name)
	}
	return append(all, "remote", who.Remote, "listener", who.Listener)
}

// attributes returns those with which the lines about a request begin.
func (l *Log) attributes(who Client, request string, a access.Action) []any {
	return append(l.identify(who), "client", shorten(who.ID), "request", shorten(request),
		"operation", a.Operation.String(), "resource", a.Type.String()+":"+shorten(a.Name))
}

// Log is the audit log. Its methods may be called from any goroutine. Nil writes nothing.
type Log struct {
	log *slog.Logger
	// changes gets the administrative changes instead of log.
	changes *slog.Logger
	// roster is nil outside a node.
	roster *Roster

	// mu guards the fields below.
	mu sync.Mutex
	// The kinds of events are bounded apart, so that strangers cannot crowd out users.
	logins, failures, denials repetitions
	// timer ends the interval; nil if no event is remembered.
	timer *time.Timer
}

// interval is the time in which repetitions of an event are counted in one line.
const interval = time.Minute

// New returns an audit log that writes to log.
func New(log *slog.Logger) *Log { return NewSplit(log, log, nil) }

// NewSplit returns an audit log that writes administrative changes to a logger of their own. It
// enters all logins in roster, which may be nil.
func NewSplit(log, changes *slog.Logger, roster *Roster) *Log {
	return &Log{log: log, changes: changes, roster: roster}
}

// Roster returns who has logged in. It may be nil.
func (l *Log) Roster() *Roster {
	if l == nil {
		return nil
	}
	return l.roster
}

// RefuseBlocked returns an error for a client whose credentials are right, if a block covers it,
// and records that. The error's text is for the client too.
func (l *Log) RefuseBlocked(img *image.Image, who Client) error {
	if img.BlockOf(message.Person{Principal: who.Principal, Names: who.Names}) == nil {
		return nil
	}
	l.Roster().noteNames(who)
	shown := who.Principal
	if name := l.Roster().nameOf(who.Principal); name != "" {
		shown += " (" + name + ")"
	}
	err := fmt.Errorf("%s %s", shown, protocol.BlockedText)
	l.LoginFailed(who, strings.TrimPrefix(who.Principal, message.UserPrefix), err.Error())
	return err
}

// LoggedIn records that a client has been authenticated.
func (l *Log) LoggedIn(who Client) {
	if l == nil {
		return
	}
	l.roster.noteLogin(who)
	attributes := l.identify(who)
	if len(who.Groups.Names()) > 0 {
		attributes = append(attributes, "groups", shorten(strings.Join(who.Groups.Names(), ",")))
	}
	l.record(&l.logins, event{slog.LevelInfo, loggedIn, shorten(who.Principal), who.Listener, who.host()}, "principal",
		attributes...)
}

// LoginFailed records that a client was not authenticated. user is the name that it has given,
// empty if there is none. reason must not contain a password or a token.
func (l *Log) LoginFailed(who Client, user, reason string) {
	if l == nil {
		return
	}
	l.record(&l.failures, event{slog.LevelWarn, loginFailed, who.host(), who.Listener, shorten(user)}, "remote",
		"listener", who.Listener, "remote", who.Remote, "client", shorten(who.ID), "user", shorten(user), "err", shorten(reason))
}

// HandshakeFailed records that a client's TLS handshake has failed. If its certificate was refused,
// the line has the certificate's subject as the user.
func (l *Log) HandshakeFailed(who Client, err error) {
	if l == nil {
		return
	}
	user := ""
	if refused := (*tls.CertificateVerificationError)(nil); errors.As(err, &refused) && len(refused.UnverifiedCertificates) > 0 {
		user = shorten(refused.UnverifiedCertificates[0].Subject.String())
	}
	l.record(&l.failures, event{slog.LevelWarn, connectionRefused, who.host(), who.Listener, user}, "remote",
		"listener", who.Listener, "remote", who.Remote, "user", user, "err", shorten(err.Error()))
}

// Denied records that a client lacks a right. request is the name of its request, or its subject or
// path. rule is why it lacks the right, as access.Decision.String has it.
func (l *Log) Denied(who Client, request string, a access.Action, rule string) {
	if l == nil {
		return
	}
	what := who.host() + " " + a.Operation.String() + " " + a.Type.String() + " " + shorten(a.Name)
	l.record(&l.denials, event{slog.LevelWarn, denied, shorten(who.Principal), who.Listener, what}, "principal",
		append(l.attributes(who, request, a), "rule", shorten(rule))...)
}

// Change is an administrative change.
type Change struct {
	// Action is the right that the change needs.
	access.Action
	// Text is what was changed, without secrets: "add the rule allow User:anna read topic orders".
	Text string
	// Rule is why the client has the right.
	Rule string
	// Unconfirmed is set if the node has passed the change on and does not know its result.
	Unconfirmed bool
}

// Changed records a change that a client has made. No change counts as a repetition of another.
func (l *Log) Changed(who Client, request string, c Change) {
	if l == nil {
		return
	}
	result := "done"
	if c.Unconfirmed {
		result = "unknown"
	}
	l.changes.Info(changed, append(l.attributes(who, request, c.Action),
		"change", c.Text, "rule", shorten(c.Rule), "result", result)...)
}

// record writes an event's line, unless it is counted as a repetition. sourceKey is the attribute
// that has the event's source.
func (l *Log) record(kind *repetitions, e event, sourceKey string, attributes ...any) {
	l.mu.Lock()
	first := kind.add(e, sourceKey, attributes)
	if l.timer == nil {
		l.timer = time.AfterFunc(interval, l.Flush)
	}
	l.mu.Unlock()
	l.write(first)
}

// Flush ends the interval: it writes the repetitions that are counted. A node calls it before it
// stops.
func (l *Log) Flush() {
	if l == nil {
		return
	}
	l.mu.Lock()
	lines := slices.Concat(l.logins.drain(), l.failures.drain(), l.denials.drain())
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
	l.mu.Unlock()
	slices.SortFunc(lines, func(a, b line) int { return cmp.Or(cmp.Compare(a.source, b.source), cmp.Compare(a.what, b.what)) })
	for _, one := range lines {
		l.write(one)
	}
}

func (l *Log) write(one line) {
	if one.count > 0 {
		l.log.Log(context.Background(), one.level, one.message, append(slices.Clip(one.attributes), "count", one.count)...)
	}
}

// textBytesMax is the longest text of a client in a line.
const textBytesMax = 500

// shorten returns a text that does not keep a longer one in memory.
func shorten(text string) string {
	if len(text) <= textBytesMax {
		return text
	}
	return strings.ToValidUTF8(text[:textBytesMax], "") + "..."
}
