// Package schemas has the console's pages for the subjects of the schema registry.
package schemas

import "github.com/troupe-broker/troupe/cmd/troupe/console/web"

const icon = "M9 4H8a2 2 0 0 0-2 2v4l-2 2 2 2v4a2 2 0 0 0 2 2h1M15 4h1a2 2 0 0 1 2 2v4l2 2-2 2v4a2 2 0 0 1-2 2h-1"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Schemas", Path: "schemas", Icon: icon}
}
