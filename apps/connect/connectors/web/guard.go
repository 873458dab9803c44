package web

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"hash"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// guard has what a request must prove. An empty field is not required.
type guard struct {
	token, user, password              string
	secret, signatureHeader, algorithm string
}

func newGuard(c connect.Config) (guard, error) {
	g := guard{c.Text("auth.token"), c.Text("auth.user"), c.Text("auth.password"), c.Text("hmac.secret"), c.Text("hmac.header"),
		c.Text("hmac.algorithm")}
	var errs []error
	for _, name := range []string{"auth.token", "auth.user", "auth.password", "hmac.secret"} {
		if c.Has(name) && strings.TrimSpace(c.Text(name)) == "" {
			errs = append(errs, connect.Invalid(name, "it is empty: set or remove it"))
		}
	}
	if c.Has("auth.user") != c.Has("auth.password") {
		errs = append(errs, connect.Invalid("auth.user", "it and auth.password are set together"))
	}
	if g.token != "" && g.user != "" {
		errs = append(errs, connect.Invalid("auth.token", "a request has one login: remove it or auth.user"))
	}
	if g.secret == "" && (c.Has("hmac.header") || c.Has("hmac.algorithm")) {
		errs = append(errs, connect.Invalid("hmac.secret", "it is required with hmac.header or hmac.algorithm"))
	}
	return g, errors.Join(errs...)
}

func (g guard) isOpen() bool { return g.token == "" && g.user == "" && g.secret == "" }

func (g guard) challenge() string {
	switch {
	case g.user != "":
		return `Basic realm="webhook"`
	case g.token != "":
		return "Bearer"
	}
	return "Signature"
}

// isSame compares in a time that reveals neither content nor length.
func isSame(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return hmac.Equal(x[:], y[:])
}

func (g guard) isLoggedIn(r *http.Request) bool {
	if g.user != "" {
		user, password, _ := r.BasicAuth()
		return isSame(user+":"+password, g.user+":"+g.password)
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return g.token == "" || strings.EqualFold(scheme, "Bearer") && isSame(strings.TrimSpace(token), g.token)
}

func (g guard) isSigned(r *http.Request, body []byte) bool {
	if g.secret == "" {
		return true
	}
	mac := hmac.New(map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}[g.algorithm], []byte(g.secret))
	mac.Write(body)
	sum := mac.Sum(nil)
	signature := strings.TrimPrefix(r.Header.Get(g.signatureHeader), g.algorithm+"=")
	return isSame(strings.ToLower(signature), hex.EncodeToString(sum)) || isSame(signature, base64.StdEncoding.EncodeToString(sum))
}

func isHeaderName(name string) bool {
	isWrong := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, c) }
	return name != "" && !strings.ContainsFunc(name, isWrong)
}

func isCredential(header string) bool {
	words := []string{"authorization", "cookie", "token", "secret", "password", "signature", "api-key", "apikey"}
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(strings.ToLower(header), w) })
}

// checkHeaderNames keeps credentials out of records.
func checkHeaderNames(c connect.Config) error {
	var errs []error
	for _, setting := range []string{"headers", "key.header"} {
		for _, name := range c.List(setting) {
			if !isHeaderName(name) {
				errs = append(errs, connect.Invalid(setting, "%.60q is no name of a header", name))
			}
			if strings.EqualFold(name, c.Text("hmac.header")) || isCredential(name) {
				errs = append(errs, connect.Invalid(setting, "%.60s has credentials, which never go into records: remove it", name))
			}
		}
	}
	return errors.Join(errs...)
}
