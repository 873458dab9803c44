// Package records has the console's pages for the records of a topic.
package records

import "github.com/troupe-broker/troupe/cmd/troupe/console/web"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Path: "topics"}
}
