// Package overview has the console's pages for the state of the cluster, its graphs and its nodes.
package overview

import (
	"embed"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
)

const icon = "M3 13h4l3-8 4 14 3-6h4"

// refresh is how often the pages load again.
const refresh = 5 * time.Second

//go:embed overview.html overview.css
var files embed.FS

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Overview", Path: "", Icon: icon, Files: files,
		Pages: map[string]web.PageFunc{"": overviewPage, "node": nodePage, "node-settings": settingsPage},
		Actions: map[string]web.Action{
			"node-drain":    {Form: drainForm, Plan: planDrain},
			"node-undrain":  {Plan: planUndrain},
			"elect-leaders": {Plan: planElection},
		}}
}
