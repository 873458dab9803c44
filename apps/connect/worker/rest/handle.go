package rest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// The offset of change capture describes all its tables.
const bodyBytesMax, offsetsBytesMax = 1 << 20, 16 << 20

// request is one that is worked on.
type request struct {
	*http.Request
	// ctx does not end when the client leaves, so that no change stays half done.
	ctx context.Context
	// header is that of the response.
	header http.Header
	// user is empty until the login is checked.
	user string
	// name and task are those in the path. name is that of a connector, a class or a logger.
	name string
	task int
	body []byte
}

// response has a body that is nil, plainText, or sent as JSON.
type response struct {
	status int
	body   any
}

type plainText string

func ok(body any) (response, error) { return response{http.StatusOK, body}, nil }

func refusal(status int, format string, args ...any) error {
	return &client.Error{Code: status, Message: fmt.Sprintf(format, args...)}
}

func plainRefusal(status int) error {
	return refusal(status, "HTTP %d %s", status, http.StatusText(status))
}

// orNotFound replaces the message of worker.ErrNotFound by the one that Kafka Connect has.
func orNotFound(err error, format string, args ...any) error {
	if errors.Is(err, worker.ErrNotFound) {
		return refusal(http.StatusNotFound, format, args...)
	}
	return err
}

func (r *request) isChange() bool {
	return r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions
}

// flag is false for any value but "true" in either case, as in Java.
func (r *request) flag(name string) bool { return strings.EqualFold(r.URL.Query().Get(name), "true") }

func (s *Server) handle(w http.ResponseWriter, received *http.Request) {
	ctx, cancel := context.WithTimeout(s.closed, requestTimeout)
	defer cancel()
	r := &request{Request: received, ctx: ctx, header: w.Header()}
	result, err := s.respond(r)
	if err != nil {
		e := r.explain(err)
		result = response{e.Code, e}
	}
	if r.user != "" && r.isChange() {
		audit(s.log, slog.LevelInfo, "REST request", "user", r.user, "remote", r.RemoteAddr, "method", r.Method,
			"path", text.Clip(r.URL.RequestURI(), 400), "name", text.Clip(r.name, 250), "status", result.status)
	}
	if r.user == "" {
		r.header.Set("Connection", "close")
	}
	writeResponse(w, result)
}

func (s *Server) respond(r *request) (result response, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			s.log.Error("a REST request has caused a panic", "err", cause, "stack", string(debug.Stack()))
			err = plainRefusal(http.StatusInternalServerError)
		}
	}()
	if err := s.admit(r); err != nil {
		return result, err
	}
	found, methods := s.findRoute(r)
	if found != nil {
		return s.work(r, found)
	}
	if len(methods) == 0 {
		return result, plainRefusal(http.StatusNotFound)
	}
	methods = append(methods, http.MethodOptions)
	r.header.Set("Allow", strings.Join(methods, ","))
	if r.Method != http.MethodOptions {
		return result, plainRefusal(http.StatusMethodNotAllowed)
	}
	return ok(plainText(strings.Join(methods, ", ")))
}

// admit checks where a request comes from, its login and its rights.
func (s *Server) admit(r *request) (err error) {
	if err := s.checkOrigin(r.Request); err != nil {
		return err
	}
	var granted rights
	r.user, granted, err = s.identify(r.Request)
	if err == nil {
		err = s.refuseBlocked(r.user)
	}
	switch {
	case err != nil:
		return err
	case r.isChange() && !granted.mayChange:
		return refusal(http.StatusForbidden, "User %s needs the right ALTER on the cluster to change or validate connectors", r.user)
	case !r.isChange() && !granted.mayRead:
		return refusal(http.StatusForbidden, "User %s needs the right DESCRIBE on the cluster to see connectors", r.user)
	}
	return nil
}

// work keeps changes and readings apart, so that slow checks of settings hold up no status.
func (s *Server) work(r *request, to *route) (response, error) {
	if to.path != "metrics" && !acceptsJSON(r.Header.Values("Accept")) {
		return response{}, plainRefusal(http.StatusNotAcceptable)
	}
	limit := s.reads
	if r.isChange() {
		limit = s.changes
		if err := r.readBody(to); err != nil {
			return response{}, err
		}
	}
	waiting, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	if !limit.take(waiting) {
		return response{}, refusal(http.StatusServiceUnavailable, "Too many requests are in progress: try again")
	}
	defer limit.release()
	if strings.HasPrefix(to.path, "connectors") || strings.HasSuffix(to.path, "validate") {
		s.worker.Refresh(r.ctx)
	}
	return to.serve(r)
}

func acceptsJSON(values []string) bool {
	all := strings.ToLower(strings.Join(values, ","))
	return all == "" || strings.Contains(all, "application/json") || strings.Contains(all, "application/*") || strings.Contains(all, "*/*")
}

func (r *request) readBody(to *route) (err error) {
	limit := int64(bodyBytesMax)
	if strings.HasSuffix(to.path, "/offsets") || strings.HasPrefix(to.path, "takeover") {
		limit = offsetsBytesMax
	}
	given := r.Header.Get("Content-Type")
	if kind, _, _ := mime.ParseMediaType(given); kind != "application/json" && (given != "" || r.ContentLength > 0) {
		return plainRefusal(http.StatusUnsupportedMediaType)
	}
	r.body, err = io.ReadAll(io.LimitReader(r.Body, limit+1))
	switch {
	case err != nil:
		return refusal(http.StatusBadRequest, "The body has not arrived: %v", err)
	case int64(len(r.body)) > limit:
		return refusal(http.StatusRequestEntityTooLarge, "The body is larger than %s", text.Bytes(limit))
	case len(r.body) > 0 && given == "":
		return plainRefusal(http.StatusUnsupportedMediaType)
	}
	return nil
}

// explain returns the response for an error.
func (r *request) explain(err error) *client.Error {
	if e, isRefusal := errors.AsType[*client.Error](err); isRefusal {
		return e
	}
	if problems, isInvalid := errors.AsType[worker.Problems](err); isInvalid {
		return invalid(problems)
	}
	e := &client.Error{Code: http.StatusInternalServerError, Message: err.Error()}
	switch {
	case errors.Is(err, worker.ErrNotFound):
		e = &client.Error{Code: http.StatusNotFound, Message: fmt.Sprintf("Connector %.250s not found", r.name)}
	case errors.Is(err, worker.ErrExists):
		e = &client.Error{Code: http.StatusConflict, Message: fmt.Sprintf("Connector %s already exists", r.name)}
	case errors.Is(err, worker.ErrRefused):
		e.Code = http.StatusBadRequest
	case r.ctx.Err() != nil:
		e.Message = "Request timed out, and may still have its effect: " + e.Message
	}
	return e
}

func writeResponse(w http.ResponseWriter, result response) {
	header := w.Header()
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Cache-Control", "no-store")
	switch result.status {
	case http.StatusUnauthorized:
		header.Set("WWW-Authenticate", `Basic realm="Kafka Connect", charset="UTF-8"`)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		header.Set("Retry-After", "5")
	}
	var content bytes.Buffer
	switch body := result.body.(type) {
	case nil:
	case plainText:
		header.Set("Content-Type", cmp.Or(header.Get("Content-Type"), "text/plain"))
		content.WriteString(string(body))
	default:
		header.Set("Content-Type", "application/json")
		encoder := json.NewEncoder(&content)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(body); err != nil {
			writeResponse(w, response{http.StatusInternalServerError, plainRefusal(http.StatusInternalServerError)})
			return
		}
		content.Truncate(content.Len() - len("\n"))
	}
	header.Set("Content-Length", strconv.Itoa(content.Len()))
	w.WriteHeader(result.status)
	w.Write(content.Bytes())
}
