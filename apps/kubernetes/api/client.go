// Package api is a client for the few requests that Troupe sends to Kubernetes from within a pod.
// It keeps client-go and its many modules out of the binary.
package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

const (
	accountDirectory = "/var/run/secrets/kubernetes.io/serviceaccount/"
	requestTimeout   = 30 * time.Second
	responseBytesMax = 32 << 20
)

// Client sends requests as the pod's service account, for objects in the pod's namespace.
type Client struct {
	server, namespace string
	http              http.Client
}

// InCluster returns the client of the pod in which this process runs.
func InCluster() (*Client, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if host == "" {
		return nil, errors.New("this command only runs in a Kubernetes pod: KUBERNETES_SERVICE_HOST is not set")
	}
	namespace, namespaceErr := os.ReadFile(accountDirectory + "namespace")
	encryption, err := ssl.Trusting(accountDirectory + "ca.crt")
	if err := cmp.Or(namespaceErr, err); err != nil {
		return nil, fmt.Errorf("the pod's service account is not mounted: %w", err)
	}
	transport := ssl.Renewing(&http.Transport{TLSClientConfig: encryption})
	return &Client{
		server:    "https://" + net.JoinHostPort(host, cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443")),
		namespace: strings.TrimSpace(string(namespace)),
		http:      http.Client{Timeout: requestTimeout, Transport: transport},
	}, nil
}

// refusal is an error response of the API server.
type refusal struct {
	Code    int
	Message string
}

func (r *refusal) Error() string { return "the Kubernetes API answers: " + r.Message }

// IsNotFound reports whether a request has failed because its object does not exist.
func IsNotFound(err error) bool { return hasCode(err, http.StatusNotFound) }

// IsConflict reports whether a change has failed because the object has changed since it was read.
func IsConflict(err error) bool { return hasCode(err, http.StatusConflict) }

func hasCode(err error, code int) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.Code == code
}

// send decodes the response into result. body and result may be nil.
func (c *Client) send(ctx context.Context, method, path string, body, result any) error {
	request, err := c.newRequest(ctx, method, path, body)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if response.StatusCode >= http.StatusMultipleChoices {
		r := &refusal{response.StatusCode, response.Status}
		_ = json.Unmarshal(content, r) // the response of a proxy has only its status
		return r
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(content, result)
}

func (c *Client) newRequest(ctx context.Context, method, path string, body any) (*http.Request, error) {
	// The kubelet replaces the token before it expires.
	token, err := os.ReadFile(accountDirectory + "token")
	var content []byte
	if err == nil && body != nil {
		content, err = json.Marshal(body)
	}
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, c.server+path, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("User-Agent", "troupe")
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	return request, nil
}
