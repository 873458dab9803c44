package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// behavior lists the changes that a Java class makes to a connector's pipeline, besides its
// settings and defaults. The zero value is our own behavior.
type behavior struct {
	// keepsWorkerConverter ignores a connector's settings for a converter that only the worker names.
	keepsWorkerConverter bool
	// ignoresUnlisted only warns of a transform or predicate that is configured but not listed.
	ignoresUnlisted bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		// Java's users write this short name too. Its formats stay ours, since files rely on them.
		isShared := strings.TrimSpace(c.Text("connector.class")) == "FileStreamSink"
		return behavior{ignoresUnlisted: isShared && c.Text("behavior") == ""}
	}
	return behavior{
		keepsWorkerConverter: true,
		ignoresUnlisted:      true,
	}
}

// namesJava reports whether settings have a Java class name of their own.
func (c *Catalog) namesJava(settings map[string]string) bool {
	_, java, _ := c.Resolve(settings)
	return java != nil || namesJavaClass(settings)
}

// namesJavaClass reports whether a converter, transform or predicate has its full name.
func namesJavaClass(settings map[string]string) bool {
	for name, value := range settings {
		if strings.Contains(value, ".") && (strings.HasSuffix(name, ".converter") || strings.HasSuffix(name, ".type")) {
			return true
		}
	}
	return false
}

// followsJava reports whether a class in settings behaves as Java's. The setting "behavior" comes
// before the name that the class was given.
func followsJava(settings map[string]string, hasJavaName bool) bool {
	if behavior := strings.TrimSpace(settings["behavior"]); behavior != "" {
		return strings.EqualFold(behavior, "java")
	}
	return hasJavaName
}

// useFor returns the use of a converter, transform or predicate with a name. The default converter
// has no name, and follows its connector.
func (b builder) useFor(name string) connect.Use {
	use := b.use
	inherits := use.IsDefault && b.config.JavaClass() != ""
	use.IsJava = followsJava(b.settings, strings.Contains(name, ".") || inherits)
	return use
}

// ignoresUnknown reports whether an unknown setting of a class only gets a warning.
func ignoresUnknown[T any](class *connect.Class[T], use connect.Use) bool {
	return use.IsJava && class.IsComplete
}

// Resolve returns the connector of settings, and the Java class that it follows, which can be nil.
func (c *Catalog) Resolve(settings map[string]string) (*connect.Connector, *connect.JavaClass, error) {
	name := strings.TrimSpace(settings["connector.class"])
	connector, err := c.Connector(name)
	if err != nil || len(connector.Java) == 0 {
		return connector, nil, err
	}
	i := slices.IndexFunc(connector.Java, func(j connect.JavaClass) bool { return name == j.Name || name == shortName(j.Name) })
	if !followsJava(settings, i >= 0 && !slices.Contains(connector.Aliases, name)) {
		return connector, nil, nil
	}
	java := connector.Java[max(i, 0)]
	own := java.Defaults
	java.Defaults = map[string]string{"key.partitioning": "bytes"}
	maps.Copy(java.Defaults, own)
	return connector, &java, nil
}
