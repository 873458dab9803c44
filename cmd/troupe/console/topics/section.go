// Package topics has the console's pages for topics, their partitions and their settings.
package topics

import "github.com/troupe-broker/troupe/cmd/troupe/console/web"

const icon = "M4 6h16M4 12h16M4 18h10"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Topics", Path: "topics", Icon: icon}
}
