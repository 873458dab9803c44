package rest

import (
	"net/http"
	"net/url"
	"slices"
)

// OpenDirect returns a client whose requests go to a RoundTripper. It reads no settings and sends
// no login. address is a URL for messages.
func OpenDirect(address string, to http.RoundTripper) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	return newClient(&transport{timeout: defaultTimeout, endpoints: []endpoint{{url: u, transports: []http.RoundTripper{to}}}})
}

// HasLogin reports whether the client has a password, a token or a certificate for an address.
func (c *Client) HasLogin() bool {
	return slices.ContainsFunc(c.endpoints, func(e endpoint) bool {
		return e.login.User != "" || e.login.Token != nil || slices.ContainsFunc(e.transports, hasCertificate)
	})
}

// IsExposed reports whether the network can read the requests to an address.
func (c *Client) IsExposed() bool {
	return slices.ContainsFunc(c.endpoints, func(e endpoint) bool {
		return e.url.Scheme != "https" && !isLoopback(e.url.Hostname())
	})
}

func hasCertificate(to http.RoundTripper) bool {
	t, ok := to.(*http.Transport)
	return ok && t.TLSClientConfig != nil && (len(t.TLSClientConfig.Certificates) > 0 || t.TLSClientConfig.GetClientCertificate != nil)
}
