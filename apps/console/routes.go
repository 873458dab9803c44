package console

import (
	"net/http"
	"sync"

	"github.com/troupe-broker/troupe/apps/console/access"
	"github.com/troupe-broker/troupe/apps/console/connectors"
	"github.com/troupe-broker/troupe/apps/console/groups"
	"github.com/troupe-broker/troupe/apps/console/jetstream"
	"github.com/troupe-broker/troupe/apps/console/mirrors"
	"github.com/troupe-broker/troupe/apps/console/overview"
	"github.com/troupe-broker/troupe/apps/console/records"
	"github.com/troupe-broker/troupe/apps/console/schemas"
	"github.com/troupe-broker/troupe/apps/console/topics"
	"github.com/troupe-broker/troupe/apps/console/transactions"
	"github.com/troupe-broker/troupe/apps/console/web"
)

func sections() []web.Section {
	return []web.Section{overview.Section(), topics.Section(), records.Section(), groups.Section(), groups.QueueSection(),
		transactions.Section(), schemas.Section(), connectors.Section(), mirrors.Section(), jetstream.Section(),
		overview.UsageSection(), access.Section()}
}

// Kind is the kind of a route.
type Kind int

// Kinds of routes.
const (
	Page Kind = iota
	Stream
	Action
	// Session is the kind of logging in and out.
	Session
)

const (
	loginPath  = "/login"
	logoutPath = "/logout"
)

// Routes returns the kind of every path but those of assets. The caller does not change the map.
var Routes = sync.OnceValue(func() map[string]Kind {
	all := map[string]Kind{"/": Page, loginPath: Session, logoutPath: Session}
	for _, s := range sections() {
		for path := range s.Pages {
			all["/"+path] = Page
		}
		for path := range s.Streams {
			all["/"+path] = Stream
		}
		for path := range s.Actions {
			all["/"+path] = Action
		}
	}
	return all
})

// Has reports whether a request is for one of the console's paths.
func (c *Console) Has(r *http.Request) bool {
	_, path := c.Hosts.locate(r)
	return path != ""
}
