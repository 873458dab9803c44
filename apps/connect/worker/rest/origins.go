package rest

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

const loginAdvice = "start the worker with --rest-users FILE or --rest-kafka-logins, or with --rest-allow-anonymous"

// parseHosts returns the hosts of names or URLs. Each can be a list with commas.
func parseHosts(given []string) (all []string, err error) {
	for _, one := range strings.FieldsFunc(strings.Join(given, ","), func(r rune) bool { return r == ',' || r == ' ' }) {
		address := one
		if _, rest, hasScheme := strings.Cut(one, "://"); hasScheme {
			address = rest
		}
		host := hostOf(strings.TrimRight(address, "/"))
		if !isAddress(host) && (host == "" || strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "") {
			return nil, fmt.Errorf("--rest-host %q is no host: write the name as clients send it, without wildcards", one)
		}
		all = append(all, host)
	}
	return all, nil
}

// hostOf returns the host of an address that may have a port, in one spelling.
func hostOf(address string) string {
	if isAddress(address) {
		return address
	}
	return strings.ToLower(strings.TrimSuffix((&url.URL{Host: address}).Hostname(), "."))
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

func addressOf(remote string) netip.Addr {
	address, _ := netip.ParseAddrPort(remote)
	return address.Addr().Unmap()
}

// networkOf returns a peer's address, or the IPv6 network that one machine can have.
func networkOf(remote string) netip.Prefix {
	address := addressOf(remote)
	network, _ := address.Prefix(min(address.BitLen(), 64))
	return network
}

// checkOrigin refuses web pages, and other machines where they need a login.
func (s *Server) checkOrigin(r *http.Request) error {
	isForwarded := slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Via"},
		func(name string) bool { return r.Header[name] != nil })
	switch {
	case isFromOtherSite(r):
		return refusal(http.StatusForbidden, "Web pages of other origins may not use this API")
	case s.options.isLoopbackOnly() && (isForwarded || !addressOf(r.RemoteAddr).IsLoopback()):
		return refusal(http.StatusForbidden, "Without logins this port serves only loopback, and no proxy: %s", loginAdvice)
	case (!s.options.hasLogins() || len(s.options.Hosts) > 0) && !s.knowsHost(hostOf(r.Host)):
		return refusal(http.StatusForbidden, "This port does not serve the name %.100q: start the worker with --rest-host NAME", hostOf(r.Host))
	}
	return nil
}

// isFromOtherSite holds also with logins, since a browser adds passwords and certificates itself.
func isFromOtherSite(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site != "none" && site != "same-origin"
	}
	_, host, _ := strings.Cut(r.Header.Get("Origin"), "://")
	return r.Header["Origin"] != nil && (host == "" || !strings.EqualFold(host, r.Host))
}

// knowsHost reports whether a host is not that of a website. One can let its own name resolve to
// this machine, after which its pages are of the same origin (DNS rebinding).
func (s *Server) knowsHost(host string) bool {
	return isAddress(host) || host == "localhost" || strings.HasSuffix(host, ".localhost") || slices.Contains(s.hosts, host)
}
