// Package builtin lists the connectors of "troupe connect". Importing it links their drivers.
package builtin

import (
	"github.com/troupe-broker/troupe/apps/connect/connectors/files"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg"
	mysqlcapture "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/capture"
	mysqldialect "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/dialect"
	mysqlsink "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/sink"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects"
	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/dialect"
	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/sink"
	"github.com/troupe-broker/troupe/apps/connect/connectors/web"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Connectors returns all built-in connectors.
func Connectors() []*connect.Connector {
	return []*connect.Connector{
		files.Source(), files.Sink(),
		web.Source(), web.Sink(),
		objects.Sink(), objects.Source(),
		objects.AzureSink(), objects.AzureSource(),
		objects.GoogleSink(), objects.GoogleSource(),
		iceberg.Connector(),
		capture.Connector(), mysqlcapture.Connector(),
		dbsink.Connector(sink.Dialect(), mysqlsink.Dialect()),
		polling.Connector(dialect.Dialect(), mysqldialect.Dialect()),
	}
}
