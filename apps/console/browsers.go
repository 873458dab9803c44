package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"sync"
)

const (
	markSuffix  = "-browser"
	markSeconds = 30 * 24 * 60 * 60
)

// browserMarks recognizes a browser in which a user has logged in, so that the failures of others
// at its address do not lock it out. A mark lets nobody in.
type browserMarks struct{ key func() string }

func newBrowserMarks() browserMarks { return browserMarks{sync.OnceValue(rand.Text)} }

func (m browserMarks) sign(id, user string) string {
	mac := hmac.New(sha256.New, []byte(m.key()))
	mac.Write([]byte(id + "." + user))
	return id + "." + hex.EncodeToString(mac.Sum(nil))
}

// mark returns a cookie with a new mark, and the attributes of the session's cookie.
func (m browserMarks) mark(session *http.Cookie, user string) *http.Cookie {
	cookie := *session
	cookie.Name += markSuffix
	cookie.Value = m.sign(rand.Text(), user)
	cookie.MaxAge = markSeconds
	return &cookie
}

// recognize returns the ID in a request's mark for a user; empty if it has none.
func (m browserMarks) recognize(r *http.Request, session *http.Cookie, user string) string {
	for _, cookie := range r.CookiesNamed(session.Name + markSuffix) {
		if id, _, _ := strings.Cut(cookie.Value, "."); hmac.Equal([]byte(cookie.Value), []byte(m.sign(id, user))) {
			return id
		}
	}
	return ""
}
