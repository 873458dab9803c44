package connectors

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// Workers are those that the operator has named. A nil *Workers stands for none.
type Workers struct {
	client *client.Client
	flags  []string
	// isPrivate is set if the network cannot read a password on its way to any of them.
	isPrivate bool
}

// NewWorkers takes URLs between commas, and the file of their certificates' authority, which may be
// empty. It makes no connection, and returns nil if there is no URL.
func NewWorkers(urls, authorityFile string) (w *Workers, err error) {
	if strings.TrimSpace(urls) == "" {
		return nil, nil
	}
	if strings.Contains(urls, "@") {
		return nil, errors.New("remove the login from the URL: the console passes on that of each user")
	}
	options := client.Options{URLs: []string{urls}}
	var flags []string
	if authorityFile != "" {
		flags = []string{"--ca", authorityFile}
		options.TLS, err = ssl.Trusting(authorityFile)
		if err != nil {
			return nil, fmt.Errorf("the workers' CA: %w", err)
		}
	}
	c, err := client.New(options)
	if err != nil {
		return nil, err
	}
	return &Workers{c, append([]string{"--url", strings.Join(c.URLs(), ",")}, flags...), !slices.ContainsFunc(c.URLs(), isReadable)}, nil
}

// isReadable reports whether requests to an address cross a network without TLS.
func isReadable(address string) bool {
	u, err := url.Parse(address)
	return err != nil || u.Scheme != "https" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback()
}

// As returns the workers for a user, who is empty without a password. It keeps the password only
// if it may be sent.
func (w *Workers) As(user, password string) *web.Connect {
	switch {
	case w == nil:
		return nil
	case user == "":
		return &web.Connect{Client: w.client, Flags: w.flags}
	case !w.isPrivate:
		return w.As("", "")
	}
	return &web.Connect{Client: w.client.As(user, password), HasLogin: true, Flags: slices.Concat(w.flags, []string{"--user", user})}
}
