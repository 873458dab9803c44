package cdc

import (
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// IsFromMySQL reports whether a captured record comes from MySQL or MariaDB.
func IsFromMySQL(r *connect.Record) bool {
	source, _ := r.Value.Field("source")
	name := convert.TextField(source, "connector")
	for _, h := range r.Headers {
		if h.Key == "__debezium.context.connectorName" {
			name = string(h.Value)
		}
	}
	return name == "mysql" || name == "mariadb"
}
