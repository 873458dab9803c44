package node

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// refusalsAfterChange is for how long after a change failed handshakes are blamed on it.
	refusalsAfterChange = 24 * time.Hour
	// refusalMemory is for how long a failed handshake is reported. Clients retry within seconds.
	refusalMemory = time.Minute
)

// clientRefusals counts the handshakes that fail after a change of a listener's files that can lock
// clients out. A node cannot know whom its clients trust. Other failures are left to the audit log,
// since any stranger can cause them.
type clientRefusals struct {
	mu sync.Mutex
	// changed is the time of the last such change; zero if there was none.
	changed time.Time
	count   int
	last    time.Time
	cause   string
}

// filesChanged forgets the failures, which the change may have fixed.
func (r *clientRefusals) filesChanged(now time.Time, canLockOut bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count = 0
	if canLockOut {
		r.changed = now
	}
}

func (r *clientRefusals) add(now time.Time, remote net.Addr, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.changed.IsZero() || now.Sub(r.changed) > refusalsAfterChange {
		return
	}
	r.count++
	r.last = now
	r.cause = fmt.Sprintf("%s: %s", remote, text.Clip(err.Error(), 200))
}

// describe returns the empty string unless handshakes still fail.
func (r *clientRefusals) describe(now time.Time) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count == 0 || now.Sub(r.last) > refusalMemory {
		return ""
	}
	return fmt.Sprintf("%s failed since its files changed, the last with %s",
		text.Plural(r.count, "handshake"), r.cause)
}

// hasOtherIdentity reports whether a client that accepts one certificate may refuse the next.
func hasOtherIdentity(old, next *x509.Certificate) bool {
	names := slices.Clone(old.DNSNames)
	for _, ip := range old.IPAddresses {
		names = append(names, ip.String())
	}
	isLost := func(name string) bool {
		return !slices.Contains(next.DNSNames, name) && next.VerifyHostname(name) != nil
	}
	return !bytes.Equal(old.RawIssuer, next.RawIssuer) || !bytes.Equal(old.AuthorityKeyId, next.AuthorityKeyId) ||
		slices.ContainsFunc(names, isLost)
}

// checkFitness returns why a client that verifies a server would refuse all of its keys, whichever
// authority it trusts. host may be empty.
func checkFitness(keys []tls.Certificate, host string) error {
	err := errors.New("there is no certificate")
	for _, key := range keys {
		o := x509.VerifyOptions{DNSName: host, Roots: x509.NewCertPool(), CurrentTime: key.Leaf.NotBefore}
		o.Roots.AddCert(key.Leaf)
		_, err = key.Leaf.Verify(o)
		if err == nil {
			break
		}
	}
	return err
}

// describeLostFitness returns the empty string unless a renewal has made the certificate useless.
// One that was never fit has only clients that do not verify it.
func (t *listenerTLS) describeLostFitness() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := checkFitness(t.own.keys, t.host); err != nil && t.wasFit {
		return fmt.Sprintf("new connections fail with the renewed certificate: %v", err)
	}
	return ""
}

// lacksAuthority reports whether one of the old authorities has been removed.
func lacksAuthority(old, next []*x509.Certificate) bool {
	return slices.ContainsFunc(old, func(c *x509.Certificate) bool { return !slices.ContainsFunc(next, c.Equal) })
}
