package catalog

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestCommitUsesAndRenewsTheTablesToken(t *testing.T) {
	table := tableJSON(t)
	var version atomic.Int64
	server := serve(t, func(w http.ResponseWriter, q *http.Request) {
		want, current := "hush", fmt.Sprint("table", version.Load())
		if q.Method == http.MethodPost {
			want = current
		}
		if q.Header.Get("Authorization") != "Bearer "+want {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintf(w, `{"config":{"token":%q},%s`, current, table[1:])
	})
	c := open(t, "", "uri="+server.URL, "token=hush")
	for range 2 {
		must(t, errorOf(c.Commit(t.Context(), orders, nil, nil)))
		version.Add(1)
	}
}

func TestLoginFollowsTheServersConfiguration(t *testing.T) {
	table := tableJSON(t)
	for _, c := range []struct{ setting, config, want string }{
		{"type=rest", `"defaults":{"token":"given"}`, "given"},
		{"token=own", `"defaults":{"token":"given"}`, "own"},
		{"token=own", `"overrides":{"token":"given"}`, "given"},
		{"credential=a:b", `"defaults":{"token":"given"}`, "for-catalog"},
		{"credential=a:b", `"overrides":{"scope":"lake","oauth2-server-uri":"elsewhere"}`, "for-lake"},
	} {
		server := serve(t, func(w http.ResponseWriter, q *http.Request) {
			switch got := q.Header.Get("Authorization"); {
			case q.URL.Path == "/v1/oauth/tokens":
				fmt.Fprintf(w, `{"access_token":"for-%s"}`, q.FormValue("scope"))
			case strings.HasSuffix(q.URL.Path, "/config"):
				fmt.Fprintf(w, "{%s}", c.config)
			case got != "Bearer "+c.want:
				t.Errorf("%v: %s gets %q", c, q.URL, got)
			default:
				fmt.Fprint(w, table)
			}
		})
		load(t, open(t, "", "uri="+server.URL, c.setting), orders)
	}
}

func TestJavasVariablesAreRefused(t *testing.T) {
	uri := "uri=" + serve(t, http.NotFound).URL
	for _, name := range []string{"credential", "token", "header.Key", "warehouse"} {
		wantRefusal(t, errorOf(tryOpen("", uri, name+"=env:hush_1")), "${env:NAME}")
	}
}
