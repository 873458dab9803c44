// Package objects has a sink and a source for objects in an S3 bucket or a directory. It is no
// stable API.
package objects

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/objects/format"
	"github.com/troupe-broker/troupe/internal/connect/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Sink returns the connector that writes topics to objects.
func Sink() *connect.Connector {
	return &connect.Connector{Class: confluentSinkClass, Java: []connect.JavaClass{confluentSink(), aivenSink()}, Aliases: []string{"DirectorySinkConnector"},
		Settings: slices.Concat(store.Settings(), sinkSettings(), partitionerSettings(), licenseSettings()), OpenSink: openSink,
		Check: func(ctx context.Context, t *connect.Task) error {
			o, err := newSinkOptions(t.Config)
			return errors.Join(err, checkStore(ctx, t, o.prefix, sinkBehaviorOf(t.Config).renamesStoreSettings))
		}}
}

// Source returns the connector that reads each new object once.
func Source() *connect.Connector {
	return &connect.Connector{Class: confluentSourceClass, Java: []connect.JavaClass{confluentSource(), aivenSource()},
		Aliases:  []string{"DirectorySourceConnector"},
		Settings: slices.Concat(store.Settings(), sourceSettings(), licenseSettings()), OpenSource: openSource, TasksMax: 64,
		CheckOffset: checkOffset,
		Check: func(ctx context.Context, t *connect.Task) error {
			o, err := newSourceOptions(t)
			return errors.Join(err, checkStore(ctx, t, o.prefix, sourceBehaviorOf(t.Config).renamesStoreSettings))
		}}
}

func licenseSettings() []connect.Setting {
	return []connect.Setting{{Name: "confluent.license", Kind: connect.Password, IsIgnored: true}, {Name: "confluent.topic*", IsIgnored: true}}
}

func checkStore(ctx context.Context, t *connect.Task, prefix string, renamesSettings bool) error {
	s, err := store.Open(t)
	if err == nil {
		defer s.Close()
		err = s.Check(ctx, prefix)
	}
	if renamesSettings {
		useAivenNames(err)
	}
	return err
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
