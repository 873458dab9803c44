package plan

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Catalog is what a worker offers to connectors.
type Catalog struct {
	Connectors []*connect.Connector
	// Converters begins with the default.
	Converters []*connect.Class[connect.Converter]
	Transforms []*connect.Class[connect.Transform]
	Predicates []*connect.Class[connect.Predicate]
	// Defaults has the worker's key.converter and value.converter with their settings.
	Defaults    map[string]string
	Directories connect.Directories
	Secrets     Secrets
	// Group and OwnTopics are those of the workers. No connector may use them.
	Group     string
	OwnTopics []string
	Log       *slog.Logger
}

// Connector returns the connector of a class name.
func (c *Catalog) Connector(class string) (*connect.Connector, error) {
	return find(c.Connectors, class, "Connector", func(k *connect.Connector) (string, []string) { return k.Class, Aliases(k) })
}

// Aliases returns all names of a connector but its class.
func Aliases(c *connect.Connector) (all []string) {
	for _, java := range c.Java {
		if java.Name != c.Class {
			all = append(all, java.Name)
		}
	}
	return append(all, c.Aliases...)
}

// FindClass returns the converter, transform or predicate of a name.
func FindClass[T any](all []*connect.Class[T], name string) (*connect.Class[T], error) {
	return find(all, name, "Converter", func(k *connect.Class[T]) (string, []string) { return k.Name, k.Aliases })
}

// find prefers a full name to a short one, which may lack the suffix.
func find[T any](all []*T, wanted, suffix string, names func(*T) (first string, aliases []string)) (*T, error) {
	wanted = strings.TrimSpace(wanted)
	isShort := func(name string) bool {
		return strings.EqualFold(shortName(name), wanted) || strings.EqualFold(shortName(name), wanted+suffix)
	}
	for _, matches := range []func(string) bool{func(name string) bool { return name == wanted }, isShort} {
		for _, one := range all {
			if first, aliases := names(one); matches(first) || slices.ContainsFunc(aliases, matches) {
				return one, nil
			}
		}
	}
	if strings.Contains(wanted, ".") {
		return nil, fmt.Errorf("there is no class %q, and Java plug-ins cannot be loaded: %s", text.Clip(wanted, 200), connect.AdviceJavaWorker)
	}
	var known []string
	for _, one := range all {
		first, _ := names(one)
		known = append(known, shortName(first))
	}
	return nil, fmt.Errorf("there is no class %q: choose among %s", text.Clip(wanted, 200), strings.Join(known, ", "))
}

func shortName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// IsSink reports whether a connector reads topics.
func IsSink(c *connect.Connector) bool { return c.OpenSink != nil }
