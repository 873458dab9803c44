package objects

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// These settings have a name for each service, as in Confluent's connectors.
const (
	amazonCompression = "s3.compression.type"
	azureCompression  = "az.compression.type"
	googleCompression = "gcs.compression.type"
	amazonPoll        = "s3.poll.interval.ms"
	azurePoll         = "azblob.poll.interval.ms"
	googlePoll        = "gcs.poll.interval.ms"
)

// service is a kind of store. Each has a sink and a source, which differ in nothing else.
type service struct {
	// settings are those that open reads.
	settings []connect.Setting
	open     func(*connect.Task) (store.Store, error)
	// names has its own for the settings that begin with "s3.". It lacks the others. nil keeps all.
	names map[string]string
}

func amazon() service { return service{settings: store.Settings(), open: store.Open} }

func azure() service {
	return service{settings: store.AzureSettings(), open: store.OpenAzure,
		names: map[string]string{amazonCompression: azureCompression, amazonPoll: azurePoll}}
}

func google() service {
	return service{settings: store.GoogleSettings(), open: store.OpenGoogle,
		names: map[string]string{amazonCompression: googleCompression, amazonPoll: googlePoll}}
}

func compressionSetting(c connect.Config) string {
	return definedAmong(c, amazonCompression, azureCompression, googleCompression)
}

func pollSetting(c connect.Config) string { return definedAmong(c, amazonPoll, azurePoll, googlePoll) }

// definedAmong returns the name that a connector has for a setting with a default.
func definedAmong(c connect.Config, names ...string) string {
	return names[max(slices.IndexFunc(names, func(name string) bool { return c.Text(name) != "" }), 0)]
}

// allSettings returns those of the store and of a connector.
func (v service) allSettings(ofConnector []connect.Setting) []connect.Setting {
	all := slices.Clone(v.settings)
	for _, s := range ofConnector {
		if v.names != nil && strings.HasPrefix(s.Name, "s3.") {
			s.Name = v.names[s.Name]
		}
		if s.Name != "" {
			all = append(all, s)
		}
	}
	return append(all, licenseSettings()...)
}

// sink returns the connector, which has the name of its first class.
func (v service) sink(classes ...connect.JavaClass) *connect.Connector {
	return &connect.Connector{Class: classes[0].Name, Java: classes, OpenSink: v.openSink,
		Settings: v.allSettings(append(sinkSettings(), partitionerSettings()...)),
		Check: func(ctx context.Context, t *connect.Task) error {
			o, err := newSinkOptions(t.Config)
			return errors.Join(err, v.check(ctx, t, o.prefix, sinkBehaviorOf(t.Config).storeNames))
		}}
}

// source returns the connector, which has the name of its first class.
func (v service) source(classes ...connect.JavaClass) *connect.Connector {
	return &connect.Connector{Class: classes[0].Name, Java: classes, OpenSource: v.openSource,
		Settings: v.allSettings(sourceSettings()), TasksMax: 64, CheckOffset: checkOffset,
		Check: func(ctx context.Context, t *connect.Task) error {
			o, err := newSourceOptions(t)
			return errors.Join(err, v.check(ctx, t, o.prefix, sourceBehaviorOf(t.Config).storeNames))
		}}
}

func (v service) check(ctx context.Context, t *connect.Task, prefix string, names aliases) error {
	s, err := v.open(t)
	if err == nil {
		defer s.Close()
		err = s.Check(ctx, prefix)
	}
	names.useIn(err)
	return err
}
