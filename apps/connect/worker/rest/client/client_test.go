package client

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestURLs(t *testing.T) {
	for typed, want := range map[string]string{"a, b:1,": "[http://a:8083 http://b:1]", ":9": "[http://localhost:9]",
		"[::1]":                 "[http://[::1]:8083]",
		"HTTPS://u:sesame@a/x/": "[https://a/x]", "http://a:1/connectors/": "[http://a:1]", "": "is missing", "ftp://u:sesame@a": "is no URL",
		"http://u:sesame%@a": "is no URL"} {
		c, err := New(Options{URLs: []string{typed}})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(c.URLs())
		}
		if !strings.Contains(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("%q: got %s, want %s", typed, got, want)
		}
	}
}

// otherServer returns the URL of a server that is not Troupe's worker.
func otherServer(t *testing.T, status int, body string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestOtherServers(t *testing.T) {
	for want, url := range map[string]string{
		"HTTP 401 Unauthorized User cannot access": otherServer(t, 401, "User cannot access the resource."),
		"HTTP 307":                 otherServer(t, 307, ""),
		"not one of Kafka Connect": otherServer(t, 200, "<html>\x1b"),
		"larger than":              otherServer(t, 200, strings.Repeat(" ", responseBytesMax+1)),
		"only Troupe's workers":    otherServer(t, 200, `{"version":"4.3.1","commit":"26b251a451ce941d"}`),
	} {
		c, _ := New(Options{URLs: []string{url}})
		if err := c.Purge(t.Context(), "a"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestFrozenWorker(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	c, _ := New(Options{URLs: []string{frozen.Addr().String(), otherServer(t, 200, "[]")}, Timeout: 200 * time.Millisecond})
	if err := c.Pause(t.Context(), "a"); err == nil || !strings.Contains(err.Error(), frozen.Addr().String()+" does not answer") {
		t.Errorf("a change that may have arrived must not be repeated: got %v", err)
	}
	c.timeout = time.Minute
	if _, err := c.Names(t.Context()); err != nil {
		t.Errorf("the next call must begin at the next worker: got %v", err)
	}
}
