// Package access has the console's pages for users, access rules and quotas.
package access

import "github.com/troupe-broker/troupe/cmd/troupe/console/web"

const icon = "M12 3 5 6v5c0 4.5 3 8 7 10 4-2 7-5.5 7-10V6zM9.5 12l2 2 3.5-4"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Access", Path: "users", Icon: icon}
}
