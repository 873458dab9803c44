package objects

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Sink returns the connector that writes topics to an S3 bucket or a directory.
func Sink() *connect.Connector {
	c := amazon().sink(confluentSink(), aivenSink())
	c.Aliases = []string{"DirectorySinkConnector"}
	return c
}

// Source returns the connector that reads each new object of an S3 bucket or a directory once.
func Source() *connect.Connector {
	c := amazon().source(confluentSource(), aivenSource())
	c.Aliases = []string{"DirectorySourceConnector"}
	return c
}

// AzureSink is [Sink] for Azure Blob Storage.
func AzureSink() *connect.Connector { return azure().sink(confluentAzureSink(), aivenAzureSink()) }

// AzureSource is [Source] for Azure Blob Storage.
func AzureSource() *connect.Connector {
	return azure().source(confluentAzureSource(), aivenAzureSource())
}

// GoogleSink is [Sink] for Google Cloud Storage.
func GoogleSink() *connect.Connector { return google().sink(confluentGoogleSink(), aivenGoogleSink()) }

// GoogleSource is [Source] for Google Cloud Storage.
func GoogleSource() *connect.Connector { return google().source(confluentGoogleSource()) }

func licenseSettings() []connect.Setting {
	return []connect.Setting{{Name: "confluent.license", Kind: connect.Password, IsIgnored: true},
		{Name: "confluent.topic*", IsIgnored: true}}
}

// shortName returns a class's name in lower case, without its package and a suffix.
func shortName(class, suffix string) string {
	class = strings.ToLower(strings.TrimSpace(class))
	return strings.TrimSuffix(class[strings.LastIndex(class, ".")+1:], suffix)
}

// formatName returns the format for a class or an extension, or "".
func formatName(class string) string {
	switch name := shortName(class, "format"); name {
	case format.JSON, "jsonl", "ndjson":
		return format.JSON
	case format.CSV, "tsv":
		return format.CSV
	case format.Parquet, format.Avro:
		return name
	case format.Bytes, "bytearray", "string", "lines", "txt", "log":
		return format.Bytes
	}
	return ""
}

// prefixOf returns the value of topics.dir with a slash at its end, or "".
func prefixOf(dir string) (string, error) {
	dir = strings.Trim(strings.TrimSpace(dir), "/")
	if dir == "" || dir == "." {
		return "", nil
	}
	if err := checkKey(dir); err != nil {
		return "", connect.Invalid("topics.dir", "%v", err)
	}
	return dir + "/", nil
}
