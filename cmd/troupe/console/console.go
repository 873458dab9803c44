// Package console has the pages with which people look at a cluster and change it. It is a client
// of the cluster: a node serves it at its HTTP port, or it runs alone for any Kafka cluster.
package console

import (
	"net/http"
	"sync"

	"github.com/troupe-broker/troupe/cmd/troupe/console/access"
	"github.com/troupe-broker/troupe/cmd/troupe/console/groups"
	"github.com/troupe-broker/troupe/cmd/troupe/console/jetstream"
	"github.com/troupe-broker/troupe/cmd/troupe/console/overview"
	"github.com/troupe-broker/troupe/cmd/troupe/console/records"
	"github.com/troupe-broker/troupe/cmd/troupe/console/schemas"
	"github.com/troupe-broker/troupe/cmd/troupe/console/topics"
	"github.com/troupe-broker/troupe/cmd/troupe/console/transactions"
	"github.com/troupe-broker/troupe/cmd/troupe/console/web"
)

func newSite() *web.Site {
	return web.NewSite(overview.Section(), topics.Section(), records.Section(), groups.Section(), transactions.Section(),
		schemas.Section(), jetstream.Section(), access.Section())
}

// New returns the console for one user. It does nothing before its first request.
func New(user *web.User) http.Handler {
	site := sync.OnceValue(newSite)
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !site().ServeAsset(w, r) {
			site().Serve(w, r, user)
		}
	}))
}
