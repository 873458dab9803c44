// Package transactions has the console's pages for transactions.
package transactions

import "github.com/troupe-broker/troupe/apps/console/web"

const icon = "M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Transactions", Path: "transactions", Icon: icon,
		Pages:   map[string]web.PageFunc{"transactions": listPage, "transaction": transactionPage},
		Actions: map[string]web.Action{"transaction-end": {Plan: planEnd}, "transaction-abort": {Plan: planAbort}},
	}
}
