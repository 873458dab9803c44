package main

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// withRegistry returns the format that decodes records, and the registry for a search. name comes
// from parseFormat.
func (s *consumeFlags) withRegistry(ctx context.Context, c *cobra.Command, topic string, plain format, name string,
	asJSON jsonFormat) (format, func() (*rest.Client, error), error) {
	if s.raw {
		return plain, func() (*rest.Client, error) { return nil, errors.New("--raw is given") }, nil
	}
	if _, err := s.configured(); err != nil {
		return nil, nil, err
	}
	decoding := func(client *rest.Client) format {
		decoder := recordfile.NewDecoder(client, s.registry.qualify(topic), func(err error) {
			printEscaped(c.ErrOrStderr(), "troupe: warning: %v\n", withRegistryRemedy(err))
		})
		decoder.IsExact = s.exact
		return plain.decoding(ctx, decoder, name, asJSON)
	}
	client, err := s.registry.open()
	switch {
	case err == nil:
		return decoding(client), s.registry.open, nil
	case errors.Is(err, errNoRegistry) && s.registry.context == "":
	case s.registry.url+s.registry.context+os.Getenv(rest.Variable) == "":
		// Properties that were written for other programs must not stop this one.
		printEscaped(c.ErrOrStderr(), "troupe: warning: records are printed as they are stored: %v\n", err)
		return plain, s.registry.open, nil
	default:
		return nil, nil, err
	}
	// Scripts rely on the stored bytes, so only a terminal and a search are decoded unasked.
	own := sync.OnceValues(func() (*rest.Client, error) { return s.openOwnRegistry(ctx) })
	mayDecode := isTTY(c.OutOrStdout()) || s.search.isGiven(c)
	if !mayDecode && name == "json" {
		return plain, own, nil // an export keeps the bytes
	}
	return plain.untilSchema(func() format {
		const stored = "troupe: note: records that seem to have a schema are printed as they are stored: "
		switch client, err := own(); {
		case err == nil && mayDecode:
			printEscaped(c.ErrOrStderr(), "troupe: note: decoding with --registry %s\n", client.Address())
			return decoding(client)
		case err == nil:
			printEscaped(c.ErrOrStderr(), stored+"add --registry %s, or --raw\n", client.Address())
		case mayDecode:
			printEscaped(c.ErrOrStderr(), stored+"%v\n", err)
		}
		return plain
	}), own, nil
}

// openOwnRegistry returns errNoRegistry unless the cluster's nodes report one.
func (s *consumeFlags) openOwnRegistry(ctx context.Context) (*rest.Client, error) {
	client, err := s.newClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return s.registry.openAt(recordfile.FindRegistry(ctx, client))
}

// untilSchema prints with f until a record names a schema, and then with the result of next.
func (f format) untilSchema(next func() format) format {
	var later format
	return func(w io.Writer, r *kgo.Record) error {
		if later == nil && recordfile.NamesSchema(r) {
			later = next()
		}
		if later == nil {
			return f(w, r)
		}
		return later(w, r)
	}
}
