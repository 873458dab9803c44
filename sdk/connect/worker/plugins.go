package worker

import (
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Plugin is a class that a worker offers.
type Plugin struct {
	Class   string
	Aliases []string
	// Type is "source", "sink", "converter", "transformation" or "predicate".
	Type string
	// Settings of a connector begin with the framework's settings.
	Settings []connect.Setting
}

// Plugins returns all classes, the connectors first.
func (w *Worker) Plugins() (all []Plugin) {
	catalog := w.env.Catalog
	for _, c := range catalog.Connectors {
		all = append(all, connectorPlugin(c, nil))
	}
	all = appendPlugins(all, "converter", catalog.Converters...)
	all = appendPlugins(all, "transformation", catalog.Transforms...)
	return appendPlugins(all, "predicate", catalog.Predicates...)
}

// Plugin returns the class of a name, which can be a short one.
func (w *Worker) Plugin(class string) (Plugin, error) {
	catalog := w.env.Catalog
	connector, java, notConnector := catalog.Resolve(map[string]string{"connector.class": class})
	if notConnector == nil {
		return connectorPlugin(connector, java), nil
	}
	if c, err := plan.FindClass(catalog.Converters, class); err == nil {
		return appendPlugins(nil, "converter", c)[0], nil
	}
	if c, err := plan.FindClass(catalog.Transforms, class); err == nil {
		return appendPlugins(nil, "transformation", c)[0], nil
	}
	if c, err := plan.FindClass(catalog.Predicates, class); err == nil {
		return appendPlugins(nil, "predicate", c)[0], nil
	}
	return Plugin{}, fmt.Errorf("plugin %w: %v", ErrNotFound, notConnector)
}

func connectorPlugin(c *connect.Connector, java *connect.JavaClass) Plugin {
	p := Plugin{Class: c.Class, Aliases: plan.Aliases(c), Type: "source", Settings: java.Adapt(plan.Settings(c))}
	if plan.IsSink(c) {
		p.Type = "sink"
	}
	return p
}

func appendPlugins[T any](all []Plugin, kind string, classes ...*connect.Class[T]) []Plugin {
	for _, c := range classes {
		all = append(all, Plugin{Class: c.Name, Aliases: c.Aliases, Type: kind, Settings: c.Settings})
	}
	return all
}
