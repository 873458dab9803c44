package console

import (
	"fmt"
	"net/http"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// serveSite shows one page in place of all others while there are older nodes, since every page
// would take them for failed.
func (c *Console) serveSite(w http.ResponseWriter, r *http.Request, user *web.User, older []int32) {
	if len(older) == 0 {
		c.site().Serve(w, r, user)
		return
	}
	var names []string
	for _, id := range older {
		names = append(names, fmt.Sprint("node ", id))
	}
	notice := web.Notice{Tone: web.Info, Title: "An older release runs on " + text.List(names),
		Text: "This console cannot see such nodes until they are upgraded, and continues then. That says nothing about their health. " +
			"These commands see all nodes now: the first checks the cluster, and the second runs a console of its own."}
	for _, name := range []string{"troupe doctor", "troupe console"} {
		notice.Commands = append(notice.Commands, text.Command{Name: name}.With(user.KafkaFlags...).String())
	}
	if r.Method == http.MethodGet {
		w.Header().Set("Refresh", "10")
	}
	c.site().WritePage(w, r, &web.Page{Title: "The cluster is being upgraded", Status: http.StatusServiceUnavailable,
		Blocks: []web.Block{notice}})
}
