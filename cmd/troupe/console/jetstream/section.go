// Package jetstream has the console's pages for JetStream's streams, consumers and buckets.
package jetstream

import "github.com/troupe-broker/troupe/cmd/troupe/console/web"

const icon = "M13 3 5 13.5h6L10.5 21 19 10h-6z"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "JetStream", Path: "jetstream", Icon: icon}
}
