package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// tokenKeys are the public keys that sign the tokens of OAUTHBEARER: a JWKS in a file or at a URL.
// It is read again in intervals, and when a token names an unknown key.
type tokenKeys struct {
	// as is the name of the setting with the address.
	as string
	// file is empty for a URL.
	file, url string
	refresh   time.Duration
	// patience is keysPatience, except in tests.
	patience time.Duration
	// ssl has the properties for the connection to the URL. Their files are read for each request.
	ssl map[string]string

	// stored is nil for a file, and before the node starts.
	stored *storedKeys
	// failedFirst is set if a read has failed at the start, so that run soon tries again.
	failedFirst bool

	// current is nil until there are keys.
	current atomic.Pointer[jose.JSONWebKeySet]
	// missing has an element if a token has named an unknown key.
	missing chan struct{}
	// begun and ended count the reads of run.
	begun, ended atomic.Int64
}

const (
	// keysBytesMax and keysMax bound a JWKS. A token may have to be checked with every key.
	keysBytesMax = 1 << 20
	keysMax      = 100
	// keysTimeout is how long a server may take to send a JWKS.
	keysTimeout = 10 * time.Second
	// keysPause is the least time between two requests for a JWKS. A login waits longer than that.
	keysPause = 3 * time.Second
	// keysRefreshMin is the least time between two requests that no token has caused, and
	// keysPauseMax that after several failures.
	keysRefreshMin = 10 * time.Second
	keysPauseMax   = 5 * time.Minute
	// keysPatience is how long a starting node repeats its request, at intervals of keysStartPause.
	keysPatience   = 10 * time.Second
	keysStartPause = 500 * time.Millisecond
	// keysRedirectsMax bounds the redirects of one request.
	keysRedirectsMax = 5
)

// newTokenKeys checks the address of a JWKS. It reads a file at once, but connects to nobody.
func newTokenKeys(as, address string, refresh time.Duration) (*tokenKeys, error) {
	k := &tokenKeys{as: as, refresh: max(refresh, keysRefreshMin), patience: keysPatience,
		missing: make(chan struct{}, 1)}
	u, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", as, errors.Unwrap(err)) // without the address
	}
	switch {
	case u.User != nil: // the address is logged
		return nil, fmt.Errorf("%s: the address has a user or a password, and public keys need none: leave it out", as)
	case u.Scheme == "file" && (u.Host == "" || u.Host == "localhost") && u.Path != "":
		k.file = u.Path
		return k, k.load(context.Background())
	case isProtected(u):
		k.url = address
		return k, nil
	}
	return nil, fmt.Errorf("%s=%s: the keys come from a file:///PATH or an https:// address: others could replace them on the way", as, address)
}

// isProtected reports whether others cannot change the response from an address.
func isProtected(u *url.URL) bool {
	return u.Scheme == "https" && u.Host != "" || u.Scheme == "http" && isLoopback(u.Hostname())
}

// find returns the keys with an id, all of them for an empty one.
func (k *tokenKeys) find(id string) []jose.JSONWebKey {
	set := k.current.Load()
	if set == nil {
		set = &jose.JSONWebKeySet{}
	}
	if id == "" {
		return set.Keys
	}
	return set.Key(id)
}

// request has the keys read again. ended reports whether a read has ended that began afterwards.
func (k *tokenKeys) request() (ended func() bool) {
	begun := k.begun.Load()
	select {
	case k.missing <- struct{}{}:
	default:
	}
	return func() bool { return k.ended.Load() > begun }
}

// areUnknown reports whether neither the issuer nor the data directory has given any keys yet.
func (k *tokenKeys) areUnknown() bool { return k.current.Load() == nil }

// awaitKeys reads the keys of all listeners for the first time, so that a node that is ready
// refuses no valid token.
func (n *Node) awaitKeys() error {
	listeners := slices.DeleteFunc(n.config.openListeners(), func(l Listener) bool { return l.keys == nil })
	if len(listeners) == 0 {
		return nil
	}
	stored, errs := openStoredKeys(n.files, n.log), make([]error, len(listeners))
	var reads sync.WaitGroup
	for i, l := range listeners {
		if l.keys.url != "" {
			l.keys.stored = stored
		}
		reads.Go(func() { errs[i] = l.keys.loadFirst(n.ctx, n.log) })
	}
	reads.Wait()
	return cmp.Or(errs...)
}

// loadFirst reads the keys, or takes the stored ones. Without those it waits for an issuer that
// starts together with the node. The start then continues after an outage, since other logins need
// no keys. It fails after any other error: that shows a wrong setting, which must stop a rollout.
func (k *tokenKeys) loadFirst(ctx context.Context, log *slog.Logger) error {
	end := time.Now().Add(k.patience)
	for first := true; ; first = false {
		err := k.load(ctx)
		if err == nil {
			return nil
		}
		k.failedFirst = true
		_, isDown := errors.AsType[outageError](err)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case k.useStored():
			log.Warn("keys for OAUTHBEARER not read, the stored ones are used", "err", err)
			return nil
		case !time.Now().Before(end) && isDown:
			log.Warn("no keys for OAUTHBEARER, tokens cannot log in until the issuer responds", "err", err)
			return nil
		case !time.Now().Before(end):
			return fmt.Errorf("%w: no token could be checked without these keys", err)
		case first:
			log.Warn("waiting for the keys for OAUTHBEARER", "err", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(keysStartPause):
		}
	}
}

// useStored takes the keys that the issuer sent last, and reports whether there are any. If it had
// withdrawn them all, there are none.
func (k *tokenKeys) useStored() bool {
	set, err := parseJWKS(k.stored.find(k.url, time.Now()))
	if err == nil {
		k.current.Store(set)
	}
	return err == nil
}

// readKeys reads keys again until the node closes.
func (n *Node) readKeys(k *tokenKeys) {
	ctx, cancel := context.WithCancel(context.Background())
	go k.run(ctx, n.log)
	<-n.closed
	cancel()
}

// run reads the keys again until ctx is done.
func (k *tokenKeys) run(ctx context.Context, log *slog.Logger) {
	pause, wait := keysRefreshMin, k.refresh
	if k.failedFirst {
		wait = keysRefreshMin
	}
	for {
		k.await(ctx, wait)
		k.begun.Add(1)
		err := k.load(ctx)
		k.ended.Add(1)
		if ctx.Err() != nil {
			return
		}
		wait = k.refresh
		switch {
		case err == nil:
			pause = keysRefreshMin
		case errors.Is(err, errNoKeys):
			log.Warn("keys for OAUTHBEARER withdrawn, all tokens are refused", "err", err)
		default:
			log.Warn("keys for OAUTHBEARER not read, clients with new tokens may be refused", "err", err)
			wait = min(pause, k.refresh)
			pause = min(2*pause, keysPauseMax)
		}
	}
}

// await returns after a time, or earlier if a token needs another key.
func (k *tokenKeys) await(ctx context.Context, wait time.Duration) {
	least, most := time.NewTimer(min(keysPause, wait)), time.NewTimer(wait)
	defer least.Stop()
	defer most.Stop()
	select {
	case <-ctx.Done():
		return
	case <-least.C:
	}
	select {
	case <-ctx.Done():
	case <-most.C:
	case <-k.missing:
	}
}

// load reads the keys. A valid set without keys withdraws them, and is an error too. After any
// other error the keys stay.
func (k *tokenKeys) load(ctx context.Context) error {
	content, err := k.read(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", k.as, err)
	}
	set, err := parseJWKS(content)
	if errors.Is(err, errNoKeys) {
		k.current.Store(&jose.JSONWebKeySet{})
	}
	if (err == nil || errors.Is(err, errNoKeys)) && ctx.Err() == nil { // a closed node writes nothing
		k.stored.save(k.url, content, time.Now())
	}
	if err != nil {
		return fmt.Errorf("%s=%s%s: %w", k.as, k.file, k.url, err)
	}
	k.current.Store(set)
	return nil
}

func (k *tokenKeys) read(ctx context.Context) ([]byte, error) {
	if k.file != "" {
		return readStoreFile(k.file)
	}
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, k.url, nil)
	if err != nil {
		return nil, err
	}
	encryption, err := ssl.Client(k.ssl)
	if err != nil {
		return nil, err
	}
	client := http.Client{Transport: ssl.Transport(encryption), CheckRedirect: checkRedirect}
	r, err := client.Do(q)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return nil, fmt.Errorf(`%w (name its authority with ssl.truststore.location="FILE" in sasl.jaas.config)`, err)
	}
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
		return nil, err
	}
	if err != nil {
		return nil, outageError{err}
	}
	defer r.Body.Close()
	return readKeysResponse(k.url, r)
}

// outageError is an error that an issuer causes while it is down or overloaded.
type outageError struct{ error }

func readKeysResponse(url string, r *http.Response) ([]byte, error) {
	if r.StatusCode != http.StatusOK {
		err := fmt.Errorf("%s answers %s", url, r.Status)
		if r.StatusCode >= http.StatusInternalServerError || r.StatusCode == http.StatusTooManyRequests {
			return nil, outageError{err}
		}
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(r.Body, keysBytesMax+1))
	switch {
	case err != nil:
		return nil, outageError{err}
	case len(content) > keysBytesMax:
		return nil, errors.New("the answer is too large for keys")
	}
	return content, nil
}

// checkRedirect follows a redirect to an address that is protected in the same way.
func checkRedirect(next *http.Request, before []*http.Request) error {
	if len(before) > keysRedirectsMax || next.URL.Scheme != before[0].URL.Scheme || !isProtected(next.URL) {
		return http.ErrUseLastResponse
	}
	return nil
}
