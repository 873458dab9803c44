package ssl

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/renewal"
)

// renewablePaths returns the properties whose files can be read again. A pipe cannot.
func (p settings) renewablePaths() []string {
	names := slices.DeleteFunc(p.paths(), func(name string) bool {
		_, isIncluded := p[name+includedSuffix]
		return isIncluded
	})
	for _, name := range names {
		if info, err := os.Stat(p[name]); err != nil || !(info.Mode().IsRegular() || info.IsDir()) {
			return nil
		}
	}
	return names
}

// watch returns a configuration for which Current reads the files of some properties again.
//
// A client's tls.Config has no callback for its authorities. The one for servers is unused there
// and survives Clone, so it leads to the files.
func (p settings) watch(names []string) (*tls.Config, error) {
	files := &renewal.Files[renewal.TLS]{Log: slog.Default()}
	files.Read = func() (contents [][]byte, err error) {
		contents = make([][]byte, len(names))
		for i, name := range names {
			contents[i], err = p.content(name)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
		return contents, nil
	}
	files.Parse = func(contents [][]byte, _ time.Time) (*renewal.TLS, error) {
		read := maps.Clone(p)
		for i, name := range names {
			read[name+includedSuffix] = base64.StdEncoding.EncodeToString(contents[i])
		}
		return read.load()
	}
	var paths []string
	for _, name := range names {
		paths = append(paths, p[name])
	}
	first, err := renewal.Monitor(files, paths)
	if err != nil {
		return nil, err
	}
	config := first.Config.Clone()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		last, _ := files.Refresh(time.Now()) // it has logged the problem
		return last.Config, nil
	}
	return config, nil
}

// Current returns a result of Client as its files are now: the same pointer until they change. It
// returns other configurations of clients as they are.
func Current(config *tls.Config) *tls.Config {
	if config == nil || config.GetConfigForClient == nil {
		return config
	}
	current, _ := config.GetConfigForClient(nil) // see watch
	return current
}

// Trusting returns the configuration of a client that trusts only the authorities in a file.
func Trusting(file string) (*tls.Config, error) {
	config, err := Client(map[string]string{"ssl.truststore.location": file})
	if cause := errors.Unwrap(err); cause != nil { // the user knows no such property
		return nil, fmt.Errorf("%s: %w", file, cause)
	}
	return config, err
}

// Renewing returns a transport like the model, whose new connections have the Current form of its
// TLSClientConfig.
func Renewing(model *http.Transport) http.RoundTripper { return &renewingTransport{model: model} }

type renewingTransport struct {
	model *http.Transport

	mu sync.Mutex
	// transport has a copy of config. It is nil before the first request.
	transport *http.Transport
	config    *tls.Config
}

func (t *renewingTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	return t.current().RoundTrip(q)
}

func (t *renewingTransport) current() *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()
	config := Current(t.model.TLSClientConfig)
	if t.transport != nil && config == t.config {
		return t.transport
	}
	if t.transport != nil {
		t.transport.CloseIdleConnections()
	}
	t.config = config
	t.transport = t.model.Clone()
	t.transport.TLSClientConfig = config.Clone()
	return t.transport
}

// CloseIdleConnections is called by the method of http.Client.
func (t *renewingTransport) CloseIdleConnections() { t.current().CloseIdleConnections() }
