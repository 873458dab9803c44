// Package overview has the console's pages for the state of the cluster, its graphs and its nodes.
package overview

import "github.com/troupe-broker/troupe/cmd/troupe/console/web"

const icon = "M3 13h4l3-8 4 14 3-6h4"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Overview", Path: "", Icon: icon}
}
