package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func oauthSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "oauth2.token.url", Doc: "Where OAUTH2 gets tokens, with the client credentials grant."},
		{Name: "oauth2.client.id", Doc: "The client's ID."},
		{Name: "oauth2.client.secret", Kind: connect.Password, Doc: "The client's secret."},
		{Name: "oauth2.client.scope", Doc: "The scope of the token."},
		{Name: "oauth2.client.auth.mode", Default: "header", Choices: []string{"header", "url"}, Doc: "With url, ID and secret are in the body."},
		{Name: "oauth2.client.headers", Kind: connect.Password, Doc: "Headers of the request for a token, as NAME:VALUE|NAME:VALUE."},
		{Name: "oauth2.client.header.separator", Default: "|", Doc: "The text between two of these headers."},
		{Name: "oauth2.token.property", Default: "access_token", Doc: "The member of the response that has the token."},
	}
}

// oauth has the request for a token, and the present token. golang.org/x/oauth2 cannot read one
// from another member than access_token, and escapes the login unlike Java's connectors.
type oauth struct {
	url    string
	header http.Header
	form   url.Values
	// token is empty if there is none. renewal is zero if only a 401 ends it.
	token   string
	renewal time.Time
}

func (e *endpoint) readOAuth(c connect.Config) error {
	id, secret := c.Text("oauth2.client.id"), c.Text("oauth2.client.secret")
	o := &oauth{url: strings.TrimSpace(c.Text("oauth2.token.url")), header: http.Header{}, form: url.Values{"grant_type": {"client_credentials"}}}
	if u, err := url.Parse(o.url); err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return connect.Invalid(nameIn(c, "oauth2.token.url"), "OAuth requires a URL that begins with http:// or https://")
	}
	if id == "" {
		return connect.Invalid("oauth2.client.id", "OAuth requires it")
	}
	if scope := c.Text("oauth2.client.scope"); scope != "" {
		o.form.Set("scope", scope)
	}
	err := e.addHeaders(o.header, c, "oauth2.client.headers", c.Text("oauth2.client.header.separator"))
	o.header.Set("Content-Type", "application/x-www-form-urlencoded")
	if c.Text("oauth2.client.auth.mode") == "url" {
		o.form.Set("client_id", id)
		o.form.Set("client_secret", secret)
	} else {
		o.header.Set("Authorization", "Basic "+basicLogin(id, secret))
	}
	e.oauth = o
	e.credentials = append(e.credentials, basicLogin(id, secret), secret)
	return err
}

// hide removes the token from a text. o can be nil.
func (o *oauth) hide(text string) string {
	if o == nil || o.token == "" {
		return text
	}
	return strings.NewReplacer(o.token, "*", url.QueryEscape(o.token), "*").Replace(text)
}

// refreshToken gets one if there is none, or if nine tenths of its lifetime have passed.
func (s *sink) refreshToken(ctx context.Context) error {
	o, now := s.oauth, time.Now()
	if o.token != "" && (o.renewal.IsZero() || now.Before(o.renewal)) {
		return nil
	}
	in, err := s.exchange(ctx, target{http.MethodPost, o.url}, o.header, []byte(o.form.Encode()))
	if err != nil {
		return err
	}
	if in.status/100 != 2 {
		return fmt.Errorf("the server answers with %d%s: check its URL, oauth2.client.id and oauth2.client.secret", in.status, s.excerpt(in.body))
	}
	var answer connect.Data
	answer.Value, _ = convert.ParseJSON(in.body) // it then has no token
	token := convert.TextField(answer, s.Config.Text("oauth2.token.property"))
	if token == "" || !isHeaderValue(token) {
		return fmt.Errorf("the response has none: check %s", nameIn(s.Config, "oauth2.token.property"))
	}
	o.token = token
	o.renewal = time.Time{}
	seconds, _ := answer.Field("expires_in")
	if lifetime, err := time.ParseDuration(fmt.Sprintf("%vs", seconds.Value)); err == nil {
		o.renewal = now.Add(lifetime / 10 * 9)
	}
	return nil
}
