package http

import "net/http"

// Console has the pages for people. It lets its users in itself, and limits their requests.
type Console interface {
	http.Handler
	// Has reports whether a path is one of the console's.
	Has(path string) bool
}

// Limits of the connections that the console may hold.
const (
	consoleSlotsMin = requestsMax / 2
	consoleSlotsMax = 48
)

// SetConsole has a console serve its paths. The routes for operators come first.
func (s *Server) SetConsole(c Console) { s.console.Store(&c) }

// ConsoleSlots returns how many connections the console may hold. The others are enough for
// requestsMax requests of operators, and for probes.
func (s *Server) ConsoleSlots() int {
	return min(max((s.limited.max-requestsMax)/2, consoleSlotsMin), consoleSlotsMax)
}

// Hold keeps the connection of a request from being replaced by a new one, until release is called.
// The request does not count among those of operators.
func (s *Server) Hold(r *http.Request) (release func()) {
	c := connectionOf(r)
	set := func(busy bool) {
		s.limited.mu.Lock()
		defer s.limited.mu.Unlock()
		c.busy = busy
	}
	set(true)
	return func() { set(false) }
}

// withConsole passes the console's requests to it, and the others to next.
func (s *Server) withConsole(security *Security, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		console := s.console.Load()
		if _, pattern := s.operators.Handler(r); console == nil || pattern != "" || !(*console).Has(r.URL.Path) {
			next.ServeHTTP(w, r)
		} else if security.checkCertificate(w, r) {
			(*console).ServeHTTP(w, r)
		}
	})
}
