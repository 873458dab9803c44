package connectors

import (
	"context"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// action changes the state of a connector.
type action struct {
	// verb is the subcommand of troupe connect, with a capital.
	verb string
	lead string
	done string
	do   func(c *client.Client, ctx context.Context, name string) error
}

var (
	pause = action{"Pause", "Its tasks copy nothing until it is resumed. Meanwhile a CDC source's database retains its WAL, " +
		"and topics keep records only for their retention.", "The connector is pausing.", (*client.Client).Pause}
	resume  = action{"Resume", "Its tasks continue at their offsets.", "The connector is resuming.", (*client.Client).Resume}
	restart = action{"Restart", "All its tasks restart from their committed offsets.", "The connector is restarting.", restartAll}
	remove  = action{"Delete", "Its tasks stop and its configuration is lost. Its offsets remain, and so does a replication slot in a database: " +
		"troupe connect delete --purge removes those too.", "The connector was deleted.", (*client.Client).Delete}
)

func restartAll(c *client.Client, ctx context.Context, name string) error {
	return c.Restart(ctx, name, false)
}

func (a action) path() string { return "connector-" + strings.ToLower(a.verb) }

func actionLinks(s client.Status) []web.Link {
	link := func(a action) web.Link { return web.Link{Text: a.verb, URL: web.URL(a.path(), "name", s.Name)} }
	always := []web.Link{{Text: "Edit", URL: web.URL("connector-edit", "name", s.Name)}, {Text: remove.verb, URL: link(remove).URL, Tone: web.Bad}}
	if s.Connector.State == paused || s.Connector.State == stopped {
		return append([]web.Link{link(resume)}, always...)
	}
	return append([]web.Link{link(pause), link(restart)}, always...)
}

func (a action) plan(r *web.Request) (*web.Change, error) {
	if _, err := authorize(r, true); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), workerTimeout)
	defer cancel()
	s, err := statusOf(ctx, r)
	if err != nil {
		return nil, explain(r, err)
	}
	command := text.Command{Name: "troupe connect " + strings.ToLower(a.verb), Args: []string{s.Name}, Flags: r.User.Connect.Flags}
	isRemoval, next := a.verb == remove.verb, connectorURL(s.Name)
	if isRemoval {
		next = web.URL("connectors")
	}
	return &web.Change{Question: a.verb + " connector " + s.Name + "?", Lead: a.lead, Commands: []text.Command{command},
		Button: a.verb + " connector", Destroys: isRemoval, Back: connectorURL(s.Name),
		Do: func(r *web.Request) (web.Done, error) {
			if _, err := authorize(r, true); err != nil {
				return web.Done{}, err
			}
			if err := a.do(r.User.Connect.Client, r.Context(), s.Name); err != nil {
				return web.Done{}, explain(r, err)
			}
			return web.Done{Message: a.done, URL: next}, nil
		},
	}, nil
}
