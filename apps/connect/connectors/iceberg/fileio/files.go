package fileio

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// clientsMax bounds the connections for a table whose files are in many buckets.
	clientsMax = 16
	// renewalPause is the least time between two renewals of credentials that nobody has refused.
	renewalPause = time.Second
)

// Files is the IO of one table. It renews vended credentials at half of their lifetime, and when
// the store refuses them.
type Files struct {
	directories connect.Directories
	renew       func(context.Context) error

	mu     sync.Mutex
	access Access
	// clients is nil after Close.
	clients map[scope]*client
}

// scope is a bucket with the prefix of a Credential.
type scope struct {
	bucket bucket
	prefix string
}

// client is a store with one set of credentials.
type client struct {
	store.Store
	tags       map[string]string
	keepsFiles bool
	isVended   bool
	// due is the time for a renewal, or zero. Files.mu guards it.
	due time.Time
	// calls are those in flight, which closing the store would cancel.
	calls sync.WaitGroup
}

// New returns the files of a table, and makes no connection. renew must call SetAccess or fail. It
// is needed only for an Access that is vended.
func New(directories connect.Directories, a Access, renew func(context.Context) error) *Files {
	return &Files{directories: directories, renew: renew, access: a, clients: map[scope]*client{}}
}

// SetAccess applies to all later requests, also to those of open files.
func (f *Files) SetAccess(a Access) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if a.IsVended || f.access.IsVended || !maps.Equal(a.Properties, f.access.Properties) {
		f.closeClients()
	}
	f.access = a
}

// Close ends the connections once their requests are done.
func (f *Files) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeClients()
	f.clients = nil
}

func (f *Files) closeClients() {
	for _, c := range f.clients {
		go func() {
			c.calls.Wait()
			c.Close()
		}()
	}
	clear(f.clients)
}

// use calls an operation with the store and the key of a location.
func (f *Files) use(ctx context.Context, location string, operation func(c *client, key string) error) error {
	b, key, err := parseLocation(location)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
	case b.kind == local:
		err = explain(local, f.useDirectory(key, operation))
	default:
		err = f.useBucket(ctx, b, location, func(c *client) error { return explain(b.kind, operation(c, key)) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", quote(location), err)
	}
	return nil
}

func (f *Files) useDirectory(name string, operation func(*client, string) error) error {
	directory, key := path.Split(name)
	s, err := store.OpenDirectory(f.directories, directory)
	if err != nil {
		return err
	}
	defer s.Close()
	return operation(&client{Store: s}, key)
}

func (f *Files) useBucket(ctx context.Context, b bucket, location string, operation func(*client) error) error {
	if f.claimRenewal() {
		_ = f.renew(ctx) // the old credentials may outlast the catalog's outage
	}
	for isRenewed := false; ; isRenewed = true {
		c, err := f.acquire(b, location)
		if err != nil {
			return explain(b.kind, err)
		}
		err = operation(c)
		c.calls.Done()
		refusal, isRefused := errors.AsType[*connect.SettingError](err)
		switch {
		case !isRefused || !c.isVended || connect.IsUnavailable(err):
			return err
		case isRenewed:
			return fmt.Errorf("the store refuses a request with the catalog's credentials: %s", refusal.Message)
		}
		if err := f.renew(ctx); err != nil {
			return fmt.Errorf("the catalog does not renew the credentials: %w", err)
		}
	}
}

// claimRenewal reports whether one is due, and postpones the next.
func (f *Files) claimRenewal() (isDue bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.clients {
		if !c.due.IsZero() && time.Now().After(c.due) {
			c.due = time.Now().Add(2 * time.Minute) // longer than a request to a catalog that hangs
			isDue = true
		}
	}
	return isDue
}

// acquire returns a client with one more call.
func (f *Files) acquire(b bucket, location string) (*client, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.clients == nil {
		return nil, fs.ErrClosed
	}
	credential := f.access.credentialFor(location)
	s := scope{b, credential.Prefix}
	if f.clients[s] == nil {
		p := f.access.Properties.With(credential.Config.WithoutIdentities())
		c, err := openClient(f.directories, b, p)
		if err != nil {
			return nil, err
		}
		c.isVended = f.access.IsVended
		if end := p.expiry(); c.isVended && !end.IsZero() {
			c.due = time.Now().Add(max(time.Until(end)/2, renewalPause))
		}
		if len(f.clients) == clientsMax {
			f.closeClients()
		}
		f.clients[s] = c
	}
	f.clients[s].calls.Add(1)
	return f.clients[s], nil
}
