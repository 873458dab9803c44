package login

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"sync"
	"time"
)

// Trust has the authorities of a listener's clients. It ends the open connections whose
// certificates have expired or are no longer trusted.
type Trust struct {
	// mu guards the fields below.
	mu          sync.Mutex
	authorities *x509.CertPool
	// checks has a timer for each connection, which verifies its certificate again.
	checks map[*time.Timer]path
}

// path has the ends of a verified chain. They are nil before the first check.
type path struct{ client, authority *x509.Certificate }

// Reliance is what depends on one authority.
type Reliance struct {
	Connections int
	// Client is the certificate of one of them.
	Client *x509.Certificate
}

// Reliances has what depends on each authority, by its encoded certificate.
type Reliances map[string]Reliance

// On returns what depends on one authority.
func (r Reliances) On(authority *x509.Certificate) Reliance { return r[string(authority.Raw)] }

// Reliances returns the open connections, by the authority that their certificates were verified
// with.
func (t *Trust) Reliances() Reliances {
	byPointer := map[*x509.Certificate]Reliance{} // connections share the certificates of a pool
	t.mu.Lock()
	for _, p := range t.checks {
		byPointer[p.authority] = Reliance{byPointer[p.authority].Connections + 1, p.client}
	}
	t.mu.Unlock()
	delete(byPointer, nil)
	all := Reliances{}
	for authority, r := range byPointer {
		r.Connections += all.On(authority).Connections
		all[string(authority.Raw)] = r
	}
	return all
}

var errSessionEnded = errors.New("its session has lasted for connections.max.reauth.ms")

// SetAuthorities replaces the authorities, and has all certificates verified again.
func (t *Trust) SetAuthorities(authorities *x509.CertPool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.authorities = authorities
	for check := range t.checks {
		check.Reset(0)
	}
}

// accepts reports whether a client's chain counts now.
func (t *Trust) accepts(chain []*x509.Certificate) bool {
	_, _, err := remainingValidity(chain, t.currentAuthorities())
	return err == nil
}

func (t *Trust) currentAuthorities() *x509.CertPool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.authorities
}

// Watcher returns the function by which a port registers a connection after its handshake. With a
// sessionMax, connections with a certificate also end after that time.
func (t *Trust) Watcher(log *slog.Logger, listener string, sessionMax time.Duration) func(*tls.Conn, func()) func() {
	return func(conn *tls.Conn, end func()) (stop func()) {
		chain := conn.ConnectionState().PeerCertificates
		if len(chain) == 0 {
			return func() {}
		}
		return t.watch(chain, sessionMax, func(why error) {
			log.Info("client disconnected", "listener", listener, "user", chain[0].Subject.String(),
				"remote", conn.RemoteAddr().String(), "err", why)
			end()
		})
	}
}

// watch calls end once a chain no longer counts, unless stop was called. The first check is at
// once, because the authorities may have changed during the handshake.
func (t *Trust) watch(chain []*x509.Certificate, sessionMax time.Duration, end func(why error)) (stop func()) {
	began := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	var check *time.Timer
	check = time.AfterFunc(0, func() {
		authorities := t.currentAuthorities()
		left, root, err := remainingValidity(chain, authorities)
		if sessionMax > 0 && err == nil {
			left = min(left, sessionMax-time.Since(began))
			if left <= 0 {
				err = errSessionEnded
			}
		}
		if err == nil {
			t.schedule(check, left, authorities, path{chain[0], root})
		} else if t.remove(check) {
			end(err)
		}
	})
	if t.checks == nil {
		t.checks = map[*time.Timer]path{}
	}
	t.checks[check] = path{}
	return func() { t.remove(check) }
}

// checkIntervalMax is the longest time between two checks. Timers ignore a change of the clock.
const checkIntervalMax = time.Hour

// schedule sets the next check, unless newer authorities have already done so.
func (t *Trust) schedule(check *time.Timer, after time.Duration, verifiedBy *x509.CertPool, p path) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, open := t.checks[check]; open && t.authorities == verifiedBy {
		t.checks[check] = p
		check.Reset(min(after, checkIntervalMax))
	}
}

// remove ends the checks of a connection, and reports whether it had any.
func (t *Trust) remove(check *time.Timer) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, open := t.checks[check]
	delete(t.checks, check)
	check.Stop()
	return open
}

// remainingValidity verifies a client's chain, and returns the time until the first certificate on
// its path to an authority expires, and that authority. Another path may be valid for longer.
func remainingValidity(chain []*x509.Certificate, authorities *x509.CertPool,
) (time.Duration, *x509.Certificate, error) {
	o := x509.VerifyOptions{Roots: authorities, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, one := range chain[1:] {
		o.Intermediates.AddCert(one)
	}
	paths, err := chain[0].Verify(o)
	if err != nil {
		return 0, nil, err
	}
	left := time.Until(chain[0].NotAfter)
	for _, one := range paths[0] {
		left = min(left, time.Until(one.NotAfter))
	}
	return max(left, 0) + time.Millisecond, paths[0][len(paths[0])-1], nil
}
