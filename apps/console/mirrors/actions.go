package mirrors

import (
	"net/http"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// action changes the state of a mirror.
type action struct {
	op               protocol.MirrorOp
	verb, lead, done string
}

var (
	pause = action{protocol.MirrorPause, "Pause", "It copies no records and offsets until it is resumed. " +
		"A topic stops if the source deletes records meanwhile that are not copied yet.", "The mirror is paused."}
	resume = action{protocol.MirrorResume, "Resume", "It resumes copying where it left off, and checks stopped topics again.", "The mirror is resumed."}
)

func (a action) path() string { return "mirror-" + string(a.op) }

func actionLinks(s protocol.MirrorStatus) (links []web.Link) {
	link := func(a action) web.Link { return web.Link{Text: a.verb, URL: web.URL(a.path(), "name", s.Name)} }
	if s.State == protocol.MirrorCopying {
		links = append(links, link(pause))
	}
	if s.State == protocol.MirrorPaused || !s.HasEnded() && s.Count(protocol.MirrorStopped) > 0 {
		links = append(links, link(resume))
	}
	return links
}

func (a action) plan(r *web.Request) (*web.Change, error) {
	s, mayChange, err := loadNamed(r)
	switch {
	case err != nil:
		return nil, err
	case !mayChange:
		return nil, web.Errorf(http.StatusForbidden, "Changing a mirror needs ALTER on the cluster. An administrator can add an ACL.")
	case s.HasEnded():
		return nil, web.Errorf(http.StatusConflict, "The mirror %s has ended.", s.Name)
	}
	name := s.Name // the change keeps no status while it waits
	return &web.Change{Question: a.verb + " mirror " + name + "?", Lead: a.lead, Button: a.verb + " mirror", Back: web.MirrorURL(name),
		Commands: []text.Command{r.Command("mirror "+string(a.op), []string{name})}, Basis: "from " + s.SourceCluster,
		Do: func(r *web.Request) (web.Done, error) {
			_, err := mirrors.NewClient(r.User.Kafka).Run(r.Context(), protocol.MirrorJob{Op: a.op, Mirror: name}, nil)
			return web.Done{Message: a.done, URL: web.MirrorURL(name)}, err
		},
	}, nil
}
