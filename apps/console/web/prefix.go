package web

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strings"
)

type prefixKey struct{}

// WithPrefix records the path below which a proxy shows the console. It has no final slash, and is
// empty if it is unknown.
func WithPrefix(ctx context.Context, prefix string) context.Context {
	return context.WithValue(ctx, prefixKey{}, prefix)
}

// slashScript adds the final slash to the address of the first page. At /kafka its relative links
// would lead out of the prefix, and a proxy asks for / with and without the slash. The script is in
// the page, since a file would not be found.
const slashScript = `if (!location.pathname.endsWith("/")) {
  const address = new URL(location.href);
  address.pathname += "/";
  history.replaceState(null, "", address);
}
document.querySelector("base")?.remove();`

// anchor makes the relative links of the first page independent of a final slash. Other pages need
// nothing. The base element is for browsers without scripts.
func (f *frame) anchor(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/" {
		return
	}
	f.SlashScript = "<script>" + slashScript + "</script>"
	hash := sha256.Sum256([]byte(slashScript))
	policy := strings.Replace(contentPolicy, "script-src 'self'", "script-src 'self' 'sha256-"+base64.StdEncoding.EncodeToString(hash[:])+"'", 1)
	if prefix, _ := r.Context().Value(prefixKey{}).(string); prefix != "" {
		f.Base = prefix + "/"
		policy = strings.Replace(policy, "base-uri 'none'", "base-uri 'self'", 1)
	}
	w.Header().Set("Content-Security-Policy", policy)
}
