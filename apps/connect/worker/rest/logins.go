package rest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/renewal"
)

const (
	// loginLifetime is how long the result of a check is used.
	loginLifetime = 5 * time.Second
	loginTimeout  = 15 * time.Second
	// checksMax is how many passwords are checked at a time.
	checksMax = 4
	// rememberedMax bounds the results, and the addresses and names with failures.
	rememberedMax = 10_000
	loginBytesMax = 1 << 10

	// An address can fail so often at once for one name and for all, and then once in an interval.
	// No limit is for a name alone, with which anybody could lock that user out.
	nameFailures    = 10
	nameInterval    = 4 * time.Second
	addressFailures = 60
	addressInterval = time.Second
)

var (
	errWrongPassword = errors.New("the name or the password is wrong")
	errThrottled     = errors.New("too many logins have failed")
)

// rights are what a user may do.
type rights struct {
	mayRead   bool
	mayChange bool
}

// logins checks passwords, remembers the results for a moment, and limits failures.
type logins struct {
	// file and kafka can be nil. A name of the file is not tried at the brokers.
	file   *renewal.Files[users]
	kafka  *kafkaUsers
	checks slots
	log    *slog.Logger

	mu      sync.Mutex
	results map[loginKey]*loginResult
	// debts has the time at which the failures of each are forgotten.
	debts map[debtor]time.Time
}

// debtor is an address with a name, or with "" for all names.
type debtor struct {
	network netip.Prefix
	name    string
}

func (d debtor) limit() (failures int, interval time.Duration) {
	if d.name == "" {
		return addressFailures, addressInterval
	}
	return nameFailures, nameInterval
}

// loginKey has the file's users, so that a change of the file counts at once.
type loginKey struct {
	debtor
	password [sha256.Size]byte
	users    *users
}

// loginResult is shared by the requests with one password. It is set when done is closed.
type loginResult struct {
	done   chan struct{}
	rights rights
	err    error
	// expires is guarded by the mutex of logins.
	expires time.Time
}

func newLogins(ctx context.Context, o Options, log *slog.Logger) (l *logins, err error) {
	l = &logins{checks: make(slots, checksMax), log: log, results: map[loginKey]*loginResult{}, debts: map[debtor]time.Time{}}
	if o.UsersFile != "" {
		l.file = watchUsers(o, log)
		_, err = l.file.Refresh(time.Now())
	}
	if err == nil && o.KafkaLogins {
		l.kafka, err = newKafkaUsers(ctx, o.Client)
	}
	return l, err
}

// identify returns the user of a request with its rights, or the refusal.
func (s *Server) identify(r *http.Request) (user string, granted rights, err error) {
	switch {
	case s.logins == nil && s.options.ClientCAFile != "":
		return r.TLS.VerifiedChains[0][0].Subject.String(), rights{true, true}, nil
	case s.logins == nil:
		return "ANONYMOUS", rights{true, true}, nil
	}
	user, password, _ := r.BasicAuth()
	err = errWrongPassword
	if user != "" {
		granted, err = s.logins.check(r.RemoteAddr, user, password)
	}
	switch {
	case err == nil:
		return user, granted, nil
	case errors.Is(err, errWrongPassword):
		return "", rights{}, refusal(http.StatusUnauthorized, "User cannot access the resource: the login is missing or wrong")
	case errors.Is(err, errThrottled):
		return "", rights{}, refusal(http.StatusTooManyRequests, "Too many logins have failed: wait a minute")
	}
	return "", rights{}, refusal(http.StatusServiceUnavailable, "Logins cannot be checked now: the worker's log has the cause")
}

// check refuses everybody while the file is wrong, since its change may have removed a user.
func (l *logins) check(remote, name, password string) (granted rights, err error) {
	key := loginKey{debtor: debtor{networkOf(remote), text.Clip(name, 100)}, password: sha256.Sum256([]byte(name + ":" + password))}
	if l.file != nil {
		key.users, err = l.file.Refresh(time.Now())
	}
	if err != nil {
		return rights{}, err
	}
	result, isNew := l.begin(key)
	if result == nil {
		return rights{}, errThrottled
	}
	if isNew {
		result.rights, result.err = l.verify(key.users, name, password)
		l.end(key, result)
		if result.err != nil {
			audit(l.log, slog.LevelWarn, "REST login failed", "user", key.name, "remote", remote, "err", result.err)
		}
	}
	<-result.done
	return result.rights, result.err
}

// begin returns the result for a password, or nil if its address has failed too often. That holds
// for the right password too, or guesses could be tried against the results. A new attempt counts
// as a failure until its end.
func (l *logins) begin(key loginKey) (result *loginResult, isNew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for _, d := range key.debtors() {
		if failures, interval := d.limit(); l.debts[d].Sub(now) > time.Duration(failures-1)*interval {
			return nil, false
		}
	}
	if known := l.results[key]; known != nil && known.expires.After(now) {
		return known, false
	}
	maps.DeleteFunc(l.results, func(_ loginKey, r *loginResult) bool { return !r.expires.After(now) })
	maps.DeleteFunc(l.debts, func(_ debtor, end time.Time) bool { return !end.After(now) })
	if len(l.results) >= rememberedMax || len(l.debts) >= rememberedMax {
		return nil, false
	}
	for _, d := range key.debtors() {
		_, interval := d.limit()
		l.debts[d] = now.Add(max(l.debts[d].Sub(now), 0) + interval)
	}
	result = &loginResult{done: make(chan struct{}), expires: now.Add(loginTimeout)}
	l.results[key] = result
	return result, true
}

func (k loginKey) debtors() [2]debtor { return [2]debtor{k.debtor, {network: k.network}} }

func (l *logins) end(key loginKey, result *loginResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	result.expires = time.Now().Add(loginLifetime)
	close(result.done)
	for _, d := range key.debtors() {
		if end, isKnown := l.debts[d]; isKnown && result.err == nil {
			_, interval := d.limit()
			l.debts[d] = end.Add(-interval)
		}
	}
}

func (l *logins) verify(listed *users, name, password string) (rights, error) {
	// PLAIN separates its fields by zero bytes.
	if password == "" || len(name)+len(password) > loginBytesMax || strings.ContainsRune(name+password, 0) {
		return rights{}, errWrongPassword
	}
	ctx, cancel := context.WithTimeout(context.Background(), loginTimeout)
	defer cancel()
	if !l.checks.take(ctx) {
		return rights{}, fmt.Errorf("other logins have taken %v", loginTimeout)
	}
	defer l.checks.release()
	switch {
	case l.kafka != nil && !listed.has(name):
		return l.kafka.check(ctx, name, password)
	case listed.accepts(name, password):
		return rights{true, true}, nil
	}
	return rights{}, errWrongPassword
}

// audit writes a line at any level of the log, which a user can change.
func audit(log *slog.Logger, level slog.Level, message string, keyValues ...any) {
	record := slog.NewRecord(time.Now(), level, message, 0)
	record.Add(keyValues...)
	_ = log.Handler().Handle(context.Background(), record) // a log has no place for its own errors
}
