package console

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// prefixBytesMax limits the path at which a proxy shows the console.
const prefixBytesMax = 256

// cleanPrefix returns a path without its final slash. It is empty unless the path is plain, so that
// a browser can take it neither for another host nor for markup.
func cleanPrefix(path string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~:@+"
	path = strings.TrimSuffix(path, "/")
	if !strings.HasPrefix(path, "/") || len(path) > prefixBytesMax {
		return ""
	}
	for segment := range strings.SplitSeq(path[1:], "/") {
		if strings.Trim(segment, ".") == "" || strings.Trim(segment, plain) != "" {
			return ""
		}
	}
	return path
}

// SetBasePath serves the console below a path, and returns that path without a final slash.
func (h *Hosts) SetBasePath(given string) (string, error) {
	path := strings.TrimSuffix("/"+strings.Trim(given, "/"), "/")
	if cleanPrefix(path) != path || strings.Contains(path, ":") {
		return "", fmt.Errorf("%q is not a plain path such as /kafka", given)
	}
	if own := (Hosts{isPortal: true}); path != "" && (own.isOwnPath(path) || own.isOwnPath(path+"/topics")) {
		return "", fmt.Errorf("the console uses %s itself: choose another base path", path)
	}
	h.base = path
	return path, nil
}

// isOwnPath reports whether a path without a prefix is that of a route or an asset.
func (h *Hosts) isOwnPath(path string) bool {
	_, known := Routes()[path]
	return known || strings.HasPrefix(path, "/static/") || h.isPortal && isPortalPath(path)
}

// locate splits the address of a request into the prefix that the browser sees, and the console's
// own path. The prefix is empty if it is unknown, and the path if it is not the console's.
//
// A proxy removes the prefix or keeps it. X-Forwarded-Prefix or a listed URL names it.
func (h *Hosts) locate(r *http.Request) (prefix, path string) {
	// A proxy that replaces /kafka by / asks for //topics.
	path = "/" + strings.TrimLeft(r.URL.Path, "/")
	reported := cleanPrefix(r.Header.Get("X-Forwarded-Prefix"))
	asked := hostOf(cmp.Or(forwardedAddress(r), r.Host))
	prefixes, listed := []string{reported, h.base}, ""
	for _, a := range h.Listed {
		prefixes = append(prefixes, a.prefix)
		if a.host == asked {
			listed = cmp.Or(listed, a.prefix)
		}
	}
	for _, kept := range prefixes {
		rest, has := strings.CutPrefix(path, kept)
		rest = cmp.Or(rest, "/")
		// With the prefix /topics, the path /topics is still the page of that name.
		if has && kept != "" && h.isOwnPath(rest) && !h.isOwnPath(path) {
			return kept, rest
		}
	}
	if !h.isOwnPath(path) {
		return "", ""
	}
	return cmp.Or(reported, listed, h.base), path
}

// withOwnPath returns a request as the routes expect it; nil if it is not for the console.
func (h *Hosts) withOwnPath(r *http.Request) *http.Request {
	prefix, path := h.locate(r)
	if path == "" {
		return nil
	}
	own := r.WithContext(web.WithPrefix(r.Context(), prefix))
	own.URL = &url.URL{Path: path, RawQuery: r.URL.RawQuery}
	return own
}

// isOwnOrigin reports whether a request changes nothing, or is from a page of the console.
//
// Without TLS a browser sends only Origin, which is compared with the address that it has asked
// for. A proxy may have moved that to headers, which the page of another site cannot set, or have
// dropped the port, which a listed address then supplies. Another port is another site.
func (h *Hosts) isOwnOrigin(r *http.Request) bool {
	if new(http.CrossOriginProtection).Check(r) == nil {
		return true
	}
	from, err := url.Parse(r.Header.Get("Origin"))
	if err != nil || defaultPorts[from.Scheme] == "" || r.Header.Get("Sec-Fetch-Site") != "" {
		return false
	}
	host, port := hostOf(from.Host), cmp.Or(from.Port(), defaultPorts[from.Scheme])
	isOrigin := func(address string) bool {
		return hostOf(address) == host && cmp.Or(portOf(address), defaultPorts[from.Scheme]) == port
	}
	return isOrigin(forwardedAddress(r)) || isOrigin(askedAddress(r)) || slices.ContainsFunc(h.Listed, func(a Address) bool {
		return a.host == host && a.port == port && cmp.Or(a.scheme, from.Scheme) == from.Scheme
	})
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // it is empty if there is none
	return port
}

// askedAddress returns the host that the browser has asked for, with its port if that is reported.
func askedAddress(r *http.Request) string {
	address := cmp.Or(forwardedAddress(r), r.Host)
	port, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Port"), ",")
	port = strings.TrimSpace(port)
	if port != "" && portOf(address) == "" {
		return net.JoinHostPort(hostOf(address), port)
	}
	return address
}

// originAdvice explains the refusal of a change. It suggests no address to list, since the origin
// may be an attacker's.
func (h *Hosts) originAdvice(r *http.Request) string {
	const refusal = "The console does not accept changes sent from other sites."
	if r.Header.Get("Sec-Fetch-Site") != "" {
		return refusal
	}
	return fmt.Sprintf("%s This one is from %s, and was sent to %s. If the console is behind a proxy, that must pass the Host header "+
		"with its port (in nginx: proxy_set_header Host $http_host), or %s must have the console's URL with its port.",
		refusal, text.Clip(r.Header.Get("Origin"), 100), text.Clip(askedAddress(r), 100), h.Setting)
}

// hostAdvice explains why a browser is not served.
func (h *Hosts) hostAdvice(r *http.Request) string {
	if !h.lists(forwardedAddress(r)) {
		return h.Advice
	}
	return fmt.Sprintf("The proxy has replaced the Host header by %s. It must pass the browser's, or %s must have that name too.",
		text.Clip(hostOf(r.Host), 100), h.Setting)
}
