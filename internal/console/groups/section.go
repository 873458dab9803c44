// Package groups has the console's pages for consumer groups, their lag and their members.
package groups

import (
	"embed"

	"github.com/troupe-broker/troupe/internal/console/web"
)

const icon = "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM2.5 20a6.5 6.5 0 0 1 13 0M16 4.3a3.5 3.5 0 0 1 0 6.4M18 14.3a6.5 6.5 0 0 1 3.5 5.7"

//go:embed *.js
var files embed.FS

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Groups", Path: "groups", Icon: icon, Files: files,
		Pages: map[string]web.PageFunc{"groups": listPage, "group": groupPage},
		Actions: map[string]web.Action{
			"reset-offsets":  {Form: resetForm, Plan: planReset},
			"delete-group":   {Plan: planDelete},
			"delete-offsets": {Plan: planOffsetDeletion},
			"remove-member":  {Plan: planRemoval},
		}}
}
