package rest

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
)

// watched is a value that is made from small files. They are read at each use, since their times
// can miss a change.
type watched[T any] struct {
	flag  string
	paths []string
	parse func(contents [][]byte) (*T, error)
	log   *slog.Logger

	mu       sync.Mutex
	contents [][]byte
	// isUnreadable distinguishes a missing file from an empty one.
	isUnreadable bool
	// value is the last one that could be made.
	value *T
	err   error
}

// get returns the last good value, and the fault of the files as they are now.
func (w *watched[T]) get() (*T, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	contents, errs := make([][]byte, len(w.paths)), make([]error, len(w.paths))
	for i, path := range w.paths {
		contents[i], errs[i] = os.ReadFile(path)
		contents[i] = bytes.TrimPrefix(contents[i], []byte("\ufeff"))
	}
	readErr := errors.Join(errs...)
	if slices.EqualFunc(contents, w.contents, bytes.Equal) && w.isUnreadable == (readErr != nil) {
		return w.value, w.err
	}
	w.contents = contents
	w.isUnreadable = readErr != nil
	value, err := w.parse(contents)
	if readErr != nil {
		err = readErr
	}
	if err != nil {
		w.err = fmt.Errorf("%s %s: %w", w.flag, strings.Join(w.paths, " and "), err)
		if w.value != nil {
			w.log.Error("a changed file of the REST port cannot be used", "err", w.err)
		}
		return w.value, w.err
	}
	w.value = value
	w.err = nil
	return value, nil
}

// newTLS returns nil without a certificate. While its files do not fit, as in the middle of a
// renewal, the last one is used. While the file of the authorities is wrong, no client is let in.
func newTLS(o Options, log *slog.Logger) (*tls.Config, error) {
	if o.CertFile == "" {
		return nil, nil
	}
	return watchTLS("--rest-cert and --rest-key", o, log)
}

// WatchCertificate is newTLS for another REST port. Errors begin with flags.
func WatchCertificate(flags, certFile, keyFile string, log *slog.Logger) (*tls.Config, error) {
	return watchTLS(flags, Options{CertFile: certFile, KeyFile: keyFile}, log)
}

func watchTLS(flags string, o Options, log *slog.Logger) (*tls.Config, error) {
	own := &watched[tls.Certificate]{flag: flags, paths: []string{o.CertFile, o.KeyFile}, parse: parseKeys, log: log}
	if _, err := own.get(); err != nil {
		return nil, err
	}
	authorities := &watched[x509.CertPool]{flag: "--rest-client-ca", paths: []string{o.ClientCAFile}, parse: parseAuthorities, log: log}
	current := func(*tls.ClientHelloInfo) (config *tls.Config, err error) {
		certificate, _ := own.get()
		config = &tls.Config{Certificates: []tls.Certificate{*certificate}, MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true}
		if o.ClientCAFile != "" {
			config.ClientAuth = tls.RequireAndVerifyClientCert
			config.ClientCAs, err = authorities.get()
		}
		return config, err
	}
	_, err := current(nil)
	return &tls.Config{GetConfigForClient: current}, err
}

func parseKeys(contents [][]byte) (*tls.Certificate, error) {
	if bytes.Contains(contents[1], []byte("ENCRYPTED")) {
		return nil, errors.New("the key has a password: save it without one, with openssl pkey")
	}
	certificate, err := tls.X509KeyPair(contents[0], contents[1])
	return &certificate, err
}

func parseAuthorities(contents [][]byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(contents[0]) {
		return nil, errors.New("it has no certificate in PEM format")
	}
	return pool, nil
}
