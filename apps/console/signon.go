package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/config"
	"github.com/troupe-broker/troupe/apps/console/sso"
	"github.com/troupe-broker/troupe/apps/console/web"
)

const signOnPath = "/oidc-login"

// signOn has the sessions of people who have logged in at the identity provider. One session holds
// for all clusters.
type signOn struct {
	*Console
	provider *sso.Provider
	// roles has those of each cluster.
	roles []*config.Roles
	// long has the addresses to which logins in progress return, if they do not fit into a cookie.
	long longAddresses
}

// principalOf returns a principal that cannot be taken for that of a Kafka user.
func principalOf(p *sso.Person) string { return "OIDC:" + p.Name }

// newCookie returns a cookie without a value. Its attributes follow the configured URL, so they do
// not depend on a proxy's headers.
func (s *signOn) newCookie(purpose, path string) *http.Cookie {
	own := s.provider.ConsoleURL
	cookie := &http.Cookie{Name: fmt.Sprintf("troupe-sso-%08x", crc32.ChecksumIEEE([]byte(own.String()+" "+purpose))),
		Path: own.Path + path, HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: own.Scheme == "https"}
	if cookie.Path == "" {
		cookie.Path = "/"
	}
	return cookie
}

func (s *signOn) sessionCookie() *http.Cookie { return s.newCookie("session", "") }

// attemptCookie has a name for each attempt, so that several tabs can log in at once.
func (s *signOn) attemptCookie(state string) *http.Cookie {
	return s.newCookie("attempt "+state, sso.CallbackPath)
}

func (s *signOn) findSession(r *http.Request) *session {
	for _, cookie := range r.CookiesNamed(s.sessionCookie().Name) {
		if found := s.sessions.find(cookieKey(cookie.Value, false), isUse(r)); found != nil {
			return found
		}
	}
	return nil
}

// authenticate returns the person who has sent a request for a cluster. It answers all other
// requests itself, and returns nil. asked is the request's address below the console's URL.
func (s *signOn) authenticate(w http.ResponseWriter, r *http.Request, asked string) *sso.Person {
	w.Header().Set("Cache-Control", "no-store")
	switch found := s.findSession(r); {
	case !s.Hosts.isOwnOrigin(r):
		s.refuse(w, r, http.StatusForbidden, "Not allowed", s.Hosts.originAdvice(r))
	case r.URL.Path == signOnPath:
		s.withLoginSlot(w, r, s.beginLogin)
	case r.URL.Path == sso.CallbackPath:
		s.withLoginSlot(w, r, s.finishLogin)
	case r.URL.Path == logoutPath && r.Method == http.MethodPost:
		s.logOut(w, r, found)
	case found == nil:
		s.offerLogin(w, r, http.StatusUnauthorized, asked, nil)
	case found.login.grant.Confirm() != nil:
		s.sessions.end(found)
		s.offerLogin(w, r, http.StatusUnauthorized, asked, nil)
	default:
		return found.login.grant.Person()
	}
	return nil
}

// offerLogin shows a button. A redirect would let a page that refreshes itself renew its session
// without end.
func (s *signOn) offerLogin(w http.ResponseWriter, r *http.Request, status int, next string, problem error) {
	page := &web.Page{Title: "Log in", Status: status}
	if problem != nil {
		page.Add(web.Notice{Tone: web.Bad, Title: "The login failed", Text: sentence(problem)})
	}
	address := s.provider.ConsoleURL.String() + signOnPath + "?" + url.Values{nextKey: {next}}.Encode()
	page.Add(web.Custom{Template: "button", Data: web.Link{Text: "Log in with SSO", URL: address, Tone: web.Info}})
	s.site().WritePage(w, r, page)
}

// withLoginSlot bounds the requests to the provider that strangers can cause at a time.
func (s *signOn) withLoginSlot(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
	release, ok := s.logins.Take(r.Context(), OriginOf(r).Network)
	if !ok {
		s.offerLogin(w, r, http.StatusTooManyRequests, "/", errLoginsBusy)
		return
	}
	defer release()
	defer s.Hold(r)()
	serve(w, r)
}

// portalAddress returns an address below the console's URL if it is that of a page, and else that
// of a first page.
func portalAddress(given string) string {
	name, rest := splitCluster(given)
	address := localAddress(rest)[1:]
	if name != "" {
		address = cleanPrefix(clustersPath+name) + address
	}
	return address
}

func (s *signOn) beginLogin(w http.ResponseWriter, r *http.Request) {
	next := portalAddress(r.URL.Query().Get(nextKey))
	attempt, err := s.provider.Begin(r.Context(), shortAddress(next), time.Now())
	if err != nil {
		s.Audit.LoginFailed(AuditClient(r, ""), "", err.Error())
		s.offerLogin(w, r, http.StatusBadGateway, next, err)
		return
	}
	s.long.keep(attempt.State, next)
	cookie := s.attemptCookie(attempt.State)
	cookie.Value = attempt.Ticket
	cookie.MaxAge = int(sso.AttemptLifetime.Seconds())
	http.SetCookie(w, cookie)
	web.Redirect(w, attempt.URL)
}

func (s *signOn) finishLogin(w http.ResponseWriter, r *http.Request) {
	cookie, ticket := s.attemptCookie(r.URL.Query().Get("state")), ""
	if sent, err := r.Cookie(cookie.Name); err == nil {
		ticket = sent.Value
		deleteCookie(w, cookie)
	}
	grant, next, err := s.provider.Finish(r.Context(), ticket, r.URL.Query())
	next = s.long.complete(r.URL.Query().Get("state"), next)
	if err != nil {
		s.Audit.LoginFailed(AuditClient(r, ""), "", err.Error())
		s.offerLogin(w, r, http.StatusUnauthorized, next, err)
		return
	}
	s.sessions.end(s.findSession(r))
	person := grant.Person()
	if !slices.ContainsFunc(s.roles, func(roles *config.Roles) bool { return roles.Of(person) != config.NoRole }) {
		s.refusePerson(w, r, person)
		return
	}
	cookie = s.sessionCookie()
	cookie.Value = rand.Text()
	who := AuditClient(r, "")
	grant.OnEnd = func(err error) { s.Audit.LoginFailed(who, person.Name, "the session ends: "+err.Error()) }
	s.sessions.add(cookieKey(cookie.Value, false), &Login{Principal: principalOf(person), Key: rand.Text(),
		Lifetime: s.provider.SessionLifetime(), IsValid: grant.IsValid, grant: grant})
	s.Audit.LoggedIn(AuditClient(r, principalOf(person)))
	http.SetCookie(w, cookie)
	web.Redirect(w, "."+next)
}

// refusePerson answers somebody without a role, who gets no session.
func (s *signOn) refusePerson(w http.ResponseWriter, r *http.Request, person *sso.Person) {
	misses := config.Misses(person, s.roles...)
	s.Audit.LoginFailed(AuditClient(r, ""), person.Name, "no role. "+strings.Join(misses, " "))
	notice := web.Notice{Tone: web.Warning, Text: person.Name + " has no role in this console. Ask its administrator for access.",
		Detail: strings.Join(misses, "\n\n"), Links: []web.Link{{Text: "Try again", URL: "." + signOnPath}}}
	if address := s.provider.LogoutURL(person); address != "" {
		notice.Links = append(notice.Links, web.Link{Text: "Use another account", URL: address})
	}
	s.site().WritePage(w, r, &web.Page{Title: "No access", Status: http.StatusForbidden, Blocks: []web.Block{notice}})
}

// logOut ends a session, which may be nil, here and at the provider.
func (s *signOn) logOut(w http.ResponseWriter, r *http.Request, ended *session) {
	s.sessions.end(ended)
	deleteCookie(w, s.sessionCookie())
	address := ""
	if ended != nil {
		address = s.provider.LogoutURL(ended.login.grant.Person())
	}
	if address == "" {
		web.Redirect(w, "./")
		return
	}
	// The content security policy forbids redirecting a form to another site.
	s.site().WritePage(w, r, &web.Page{Title: "Logged out", Forward: address,
		Blocks: []web.Block{web.Custom{Template: "button", Data: web.Link{Text: "Continue to the identity provider", URL: address}}}})
}

// sharedCluster opens a cluster to the people who have logged in by single sign-on.
type sharedCluster struct {
	service Cluster
	signOn  *signOn
	// isPersonal is set if each has their own rights. Otherwise all get the service user's.
	isPersonal bool
}

// Entry implements Cluster.
func (c sharedCluster) Entry(ctx context.Context) (Entry, error) {
	_, err := c.service.Entry(ctx)
	return Entry{IsPublic: true}, err
}

// Identify implements Cluster.
func (c sharedCluster) Identify(r *http.Request) (*Login, error) {
	found := c.signOn.findSession(r)
	if found == nil {
		return nil, errSessionEnded
	}
	login, grant := *found.login, found.login.grant
	login.person = grant.Person()
	login.IsValid = func() bool {
		return c.signOn.sessions.find(found.key, false) != nil && grant.Person() == login.person
	}
	if err := refuseBlocked(c.service, &login, login.person); err != nil {
		return nil, err
	}
	if c.isPersonal {
		login.service = "User:" + login.person.Subject // unless the brokers read another claim
		login.Open = func(netip.AddrPort) (*Clients, error) {
			return c.service.(TokenCluster).OpenWithToken(grant.Token)
		}
		return &login, nil
	}
	service, _ := c.service.Identify(r) // it needs nothing of the request
	if service == nil {
		return nil, errors.New("the brokers require SASL, but the console has no service user for them: configure user and password-file")
	}
	login.service = service.Principal
	login.Open = service.Open
	return &login, nil
}

// CheckPassword implements Cluster. A password would bypass the roles.
func (sharedCluster) CheckPassword(*http.Request, string, string) (*Login, error) {
	return nil, ErrWrongPassword
}
