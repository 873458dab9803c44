// Package jetstream has the console's pages for JetStream's streams, consumers and buckets.
//
// It uses JetStream's plain API. The lists and histories of nats.go would create consumers.
package jetstream

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const icon = "M13 3 5 13.5h6L10.5 21 19 10h-6z"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "JetStream", Path: "jetstream", Icon: icon,
		Pages: map[string]web.PageFunc{"jetstream": page(streamsPage), "buckets": page(bucketsPage), "stream": page(streamPage),
			"consumer": page(consumerPage), "bucket": page(bucketPage), "bucket-key": page(keyPage), "object-store": page(objectsPage)},
		Streams: map[string]web.StreamFunc{"bucket-value": web.Download(connected(valueFile))},
		Actions: map[string]web.Action{
			"purge-stream":    {Form: page(purgeForm), Plan: connected(planPurge)},
			"delete-stream":   {Plan: connected(planDeleteStream)},
			"pause-consumer":  {Form: page(pauseForm), Plan: connected(planPause)},
			"resume-consumer": {Plan: connected(planResume)},
			"delete-consumer": {Plan: connected(planDeleteConsumer)},
			"put-key":         {Form: page(putForm), Plan: connected(planPut)},
			"delete-key":      {Plan: connected(planDeleteKey)},
		}}
}

// connected returns a handler that gets the user's connection.
func connected[T any](handle func(client) (T, error)) func(*web.Request) (T, error) {
	return func(r *web.Request) (result T, err error) {
		conn, err := r.User.NATS(r.Context())
		if err != nil {
			return result, err
		}
		return handle(client{r, conn})
	}
}

// page returns a page that explains how to get a port for NATS clients, if there is none.
func page(build func(client) (*web.Page, error)) web.PageFunc {
	return func(r *web.Request) (*web.Page, error) {
		p, err := connected(build)(r)
		if errors.Is(err, web.ErrNoNATS) {
			return &web.Page{Title: "JetStream", Blocks: []web.Block{web.Notice{Title: "There is no port for NATS clients",
				Text: "With one, NATS clients share the cluster: a stream is a topic, and buckets hold keys and files. " +
					"Start the node with --nats, or give a standalone console the port's address with --nats.",
				Commands: []string{"troupe server --nats localhost:4222"}}}}, nil
		}
		return p, err
	}
}

// command returns one of the program nats, such as "stream rm".
func (c client) command(name string, args []string, flags ...string) text.Command {
	command := text.Command{Name: "nats " + name, Args: args, Flags: flags}.With(c.User.NATSFlags...)
	// The program would read a file with that name.
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "@") }) {
		command = command.With("--").With(args...)
		command.Args = nil
	}
	return command
}

func streamURL(stream string) string { return web.URL("stream", "name", stream) }

func streamsLink() web.Link { return web.Link{Text: "JetStream", URL: web.URL("jetstream")} }

func bucketsLink() web.Link { return web.Link{Text: "Buckets", URL: web.URL("buckets")} }
