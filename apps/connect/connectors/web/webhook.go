// Package web has the connectors that receive and send HTTP requests. It is no stable API.
//
// # Secrets in errors
//
// Error messages name only the host. When they quote a response, the path, the query, the
// credentials and each of their words of three or more characters become "*".
//
// # Format of reports
//
// A report has the record's key and the headers input_record_topic, input_record_partition,
// input_record_offset and input_record_timestamp. A result's value is the response body. An error's
// value is a description, or the response body with report.errors.as=http_response.
//
// Errors also have the headers status_code, reason_phrase, response_content, error_message,
// "exception" (always null), "payload" (up to 16 KiB) and "url" (without the path, which can be a
// secret). Responses are cut at 64 KiB and then marked with response_truncated. Credentials and
// header values that a server echoes become "*" in errors, but not in results. No request is sent
// until the worker may write to both topics. A task that fails reports the error again after each
// restart.
package web

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Source returns the connector that receives webhooks.
func Source() *connect.Connector {
	return &connect.Connector{
		Class: "WebhookSource",
		Settings: []connect.Setting{
			{Name: "listen", IsRequired: true, Doc: "HOST:PORT. Without a host it is 127.0.0.1."},
			{Name: "path", Default: "/", Doc: "The path to which senders POST or PUT."},
			{Name: "topic", IsRequired: true, Doc: "The topic for the records."},
			{Name: "body.format", Default: "json", Choices: []string{"json", "raw"}, Doc: "With raw, the value is the bytes of the body."},
			{Name: "key.header", Doc: "The header that has the key."},
			{Name: "key.field", Doc: "The field of the JSON body that has the key, such as repository.id."},
			{Name: "headers", Kind: connect.List, Doc: "Headers of the request that become those of the record."},
			{Name: "auth.token", Kind: connect.Password, Doc: "The bearer token that requests must have."},
			{Name: "auth.user", Doc: "The user of the basic login that requests must have."},
			{Name: "auth.password", Kind: connect.Password, Doc: "The password of that login."},
			{Name: "hmac.secret", Kind: connect.Password, Doc: "The secret with which bodies must be signed."},
			{Name: "hmac.header", Default: "X-Hub-Signature-256", Doc: "The header with the signature, in hex or base64."},
			{Name: "hmac.algorithm", Default: "sha256", Choices: []string{"sha1", "sha256", "sha512"}, Doc: "The hash of the signature."},
			{Name: "allow.anonymous", Kind: connect.Boolean, Default: "false", Doc: "Allows an address beyond loopback without a login."},
			{Name: "ssl.certificate.location", Doc: "A PEM file with the certificate chain. It turns TLS on."},
			{Name: "ssl.key.location", Doc: "A PEM file with the private key, unless the certificate's has it."},
			{Name: "request.max.bytes", Kind: connect.Integer, Default: "1000000", Min: 1, Max: 32 << 20, Doc: "The largest body."},
			{Name: "request.timeout.ms", Kind: connect.Integer, Default: "10000", Min: 10, Max: 600_000,
				Doc: "The time for sending a request, and again for making it durable."},
			{Name: "requests.max", Kind: connect.Integer, Default: "256", Min: 1, Max: 4096, Doc: "The most requests at a time."},
			{Name: "idempotency.headers", Kind: connect.List, Default: "Idempotency-Key,X-GitHub-Delivery,Webhook-Id",
				Doc: "Headers that identify a delivery. The first that a request has counts."},
			{Name: "idempotency.window", Kind: connect.Integer, Default: "10000", Max: 100_000, Doc: "How many deliveries are remembered."},
		},
		OpenSource: openWebhook,
		Check: func(_ context.Context, t *connect.Task) error {
			_, err := newWebhook(t)
			return err
		},
	}
}

// webhook hands requests from their handlers to Poll, one batch for each.
type webhook struct {
	*connect.Task
	address  string
	guard    guard
	server   *http.Server
	window   *window
	requests chan *delivery
	// slots has an item for each request that is being handled.
	slots  chan struct{}
	closed chan struct{}
	failed chan error
}

func newWebhook(t *connect.Task) (*webhook, error) {
	c := t.Config
	timeout := c.Duration("request.timeout.ms")
	w := &webhook{Task: t, requests: make(chan *delivery), slots: make(chan struct{}, c.Int("requests.max")), closed: make(chan struct{}),
		failed: make(chan error, 1)}
	w.server = &http.Server{Handler: w, ReadTimeout: timeout, WriteTimeout: 3 * timeout, IdleTimeout: 30 * time.Second,
		MaxHeaderBytes: 32 << 10, Protocols: new(http.Protocols)}
	w.server.Protocols.SetHTTP1(true)
	var guardErr, addressErr, tlsErr error
	w.guard, guardErr = newGuard(c)
	w.address, addressErr = listenAddress(c.Text("listen"), !w.guard.isOpen() || c.Bool("allow.anonymous"))
	w.server.TLSConfig, tlsErr = serverTLS(t)
	errs := []error{guardErr, addressErr, tlsErr, checkHeaderNames(c)}
	if path := c.Text("path"); !strings.HasPrefix(path, "/") || strings.ContainsAny(path, "?#") {
		errs = append(errs, connect.Invalid("path", "write a path such as /events, without a query"))
	}
	if c.Text("key.field") != "" && (c.Text("key.header") != "" || c.Text("body.format") != "json") {
		errs = append(errs, connect.Invalid("key.field", "it needs body.format=json, and no key.header"))
	}
	return w, errors.Join(errs...)
}

func listenAddress(typed string, mayBePublic bool) (string, error) {
	typed = strings.TrimSpace(typed)
	if !strings.Contains(typed, ":") {
		typed = ":" + typed
	}
	host, port, err := net.SplitHostPort(typed)
	if _, portErr := strconv.ParseUint(port, 10, 16); err != nil || portErr != nil {
		return "", connect.Invalid("listen", "write HOST:PORT or PORT, such as 127.0.0.1:8080")
	}
	if host == "" {
		host = "127.0.0.1"
	}
	if ip, _ := netip.ParseAddr(host); !ip.IsLoopback() && host != "localhost" && !mayBePublic {
		return "", connect.Invalid("listen",
			"anybody could write to the topic: set auth.token, auth.user or hmac.secret, or allow.anonymous=true")
	}
	return net.JoinHostPort(host, port), nil
}

func serverTLS(t *connect.Task) (*tls.Config, error) {
	const chainSetting, keySetting = "ssl.certificate.location", "ssl.key.location"
	if t.Config.Text(chainSetting) == "" {
		if t.Config.Text(keySetting) != "" {
			return nil, connect.Invalid(chainSetting, "it is required with %s", keySetting)
		}
		return nil, nil
	}
	if path := t.Config.Text(keySetting); path != "" {
		if _, err := t.Directories.ReadFile(path); err != nil {
			return nil, connect.Invalid(keySetting, "%v", err)
		}
	}
	config, err := renewal.Port{Flags: "the certificate and key in", Certificate: t.Config.Text(chainSetting),
		Key: t.Config.Text(keySetting), ReadFile: t.Directories.ReadFile, Log: t.Log}.Config()
	if err != nil {
		return nil, connect.Invalid(chainSetting, "%v", err)
	}
	return config, nil
}

func openWebhook(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
	w, err := newWebhook(&t.Task)
	if err != nil {
		return nil, err
	}
	w.window = loadWindow(t.Offsets, int(t.Config.Int("idempotency.window")))
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", w.address)
	if err != nil {
		return nil, err
	}
	scheme := "http://"
	if w.server.TLSConfig != nil {
		scheme = "https://"
		listener = tls.NewListener(listener, w.server.TLSConfig)
	}
	w.server.ErrorLog = slog.NewLogLogger(t.Log.Handler(), slog.LevelDebug)
	w.server.ConnState = limitConnections(max(1024, 4*int64(cap(w.slots))))
	t.Report("url", scheme+listener.Addr().String()+t.Config.Text("path"))
	go func() { w.failed <- w.server.Serve(listener) }()
	return w, nil
}

func limitConnections(most int64) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(conn net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			open.Add(-1)
		}
		if state == http.StateNew && open.Add(1) > most || state == http.StateIdle && open.Load() > most/2 {
			conn.Close()
		}
	}
}

// Poll parses the bodies, so that the memory for that is needed only once.
func (w *webhook) Poll(ctx context.Context) (connect.Batch, error) {
	for {
		select {
		case <-ctx.Done():
			return connect.Batch{}, ctx.Err()
		case err := <-w.failed:
			return connect.Batch{}, err
		case d := <-w.requests:
			if err := w.parse(d); err != nil {
				w.window.finish(d, answer{http.StatusBadRequest, err.Error()})
				continue
			}
			return w.batch(d), nil
		}
	}
}

func (w *webhook) parse(d *delivery) error {
	body := d.body
	d.body = nil
	if w.Config.Text("body.format") == "raw" {
		d.record.Value = connect.Bytes(body)
		return nil
	}
	value, err := convert.ParseJSON(body)
	if err != nil {
		return err
	}
	if value == nil {
		return errors.New("null is no record")
	}
	d.record.Value.Value = value
	if path := w.Config.Text("key.field"); path != "" {
		d.record.Key, err = keyAt(d.record.Value, path)
	}
	return err
}

// keyAt returns a field. Dots lead into objects, unless a field has the whole name.
func keyAt(value connect.Data, path string) (connect.Data, error) {
	key, ok := value.Field(path)
	if !ok {
		key = value
		for name := range strings.SplitSeq(path, ".") {
			key, _ = key.Field(name)
		}
	}
	if key.Value == nil {
		return key, errors.New("the body has no field " + path + " for the key")
	}
	return key, nil
}

func (w *webhook) batch(d *delivery) connect.Batch {
	records := []connect.Record{d.record}
	d.record = connect.Record{}
	return connect.Batch{Records: records, Offsets: w.window.assign(d), IsAwaited: true,
		Refuse: func(reason error) { w.window.finish(d, answer{http.StatusUnprocessableEntity, reason.Error()}) },
		Done: func(_ int, err error) {
			if err != nil {
				w.window.finish(d, unavailable("the record may not be durable"))
				return
			}
			w.window.finish(d, answer{status: http.StatusOK})
		}}
}

func (w *webhook) Close() error {
	close(w.closed)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if w.server.Shutdown(ctx) != nil {
		w.server.Close()
	}
	w.Report("url", "")
	return nil
}
