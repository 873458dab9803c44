package nats

import (
	"net/http"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
)

// Clients connect over WebSocket. A browser names the website of its page, and only the listed ones
// may connect.
func TestWebSocket(t *testing.T) {
	l, _ := openWith(t, Options{WebSocket: WebSocketOptions{Listen: "127.0.0.1:0", Origins: []string{"https://shop.example"}}})
	url := "ws://" + l.door.webSocket.Addr().String()
	for origin, allowed := range map[string]bool{"": true, "https://shop.example": true, "https://other.example": false, "http://shop.example": false} {
		header := http.Header{}
		if origin != "" {
			header.Set("Origin", origin)
		}
		conn, err := nats.Connect(url, nats.WebSocketConnectionHeaders(header))
		if (err == nil) != allowed {
			t.Errorf("origin %q: %v", origin, err)
		}
		if err != nil {
			continue
		}
		if m, err := conn.Request("greet.all", []byte("x"), 10*time.Second); err != nil || string(m.Data) != "greet.all x" {
			t.Errorf("the answer is %v: %v", m, err)
		}
		conn.Close()
	}
}

func TestWebSocketOptions(t *testing.T) {
	for want, o := range map[string]WebSocketOptions{
		"nats.websocket.listener=8080: write HOST:PORT, as in 127.0.0.1:4222":                                           {Listen: "8080"},
		"nats.websocket.origins=shop.example: write a website as browsers do, as in https://shop.example, or * for all": {Listen: "127.0.0.1:0", Origins: []string{"shop.example"}},
	} {
		if err := o.check(); err == nil || err.Error() != want {
			t.Errorf("%+v: %v, want %s", o, err, want)
		}
	}
}

func TestOriginsOfWebSockets(t *testing.T) {
	for _, c := range []struct {
		listed []string
		origin string
		want   bool
	}{
		{nil, "http://broker.example", true},
		{nil, "http://Broker.example:80", true},
		{nil, "https://broker.example", false},
		{nil, "http://broker.example:81", false},
		{nil, "null", false},
		{[]string{"*"}, "null", true},
		{[]string{"https://shop.example:443"}, "https://shop.example", true},
		{[]string{"https://shop.example"}, "http://broker.example", false},
	} {
		o := WebSocketOptions{Origins: c.listed}
		if got := o.allows(&http.Request{Host: "broker.example", Header: http.Header{"Origin": {c.origin}}}); got != c.want {
			t.Errorf("%s with the list %q: %v", c.origin, c.listed, got)
		}
	}
}
