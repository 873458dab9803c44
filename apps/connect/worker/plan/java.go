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

// javaMark is stored among the settings of a connector whose Java class names mean Java's
// behavior. Connectors from release 0.3.0 lack it. Workers of that release refuse it, so none of
// them runs such a connector with other defaults.
const javaMark = "__troupe.java"

// Unmarked returns a copy of settings as the user has given them.
func Unmarked(settings map[string]string) map[string]string {
	all := maps.Clone(settings)
	delete(all, javaMark)
	delete(all, editionMark)
	delete(all, storedMark)
	return all
}

// IsMarked reports whether settings have the mark of [Catalog.Mark].
func IsMarked(settings map[string]string) bool { return settings[javaMark] != "" }

// Mark returns a copy of settings in which Java's class names mean Java's behavior. Settings that
// use no such name need no mark.
func (c *Catalog) Mark(settings map[string]string) map[string]string {
	marked := map[string]string{javaMark: "true"}
	maps.Copy(marked, settings)
	if _, java, _ := c.Resolve(marked); java == nil && !namesJavaClass(settings) && !namesJavaClass(c.Defaults) {
		delete(marked, javaMark)
	}
	return marked
}

// LacksMark reports whether stored settings have Java's class names with Troupe's behavior, as
// release 0.3.0 writes them. The worker's converters do not count, since they can have changed.
func (c *Catalog) LacksMark(stored map[string]string) bool {
	bare := Catalog{Connectors: c.Connectors}
	return stored != nil && !IsMarked(stored) && IsMarked(bare.Mark(stored))
}

// DescribeBehavior explains what Java's class names mean in settings as they are stored, unless the
// settings leave nothing to the edition. It also warns of an outbox that can lose events.
func (c *Catalog) DescribeBehavior(stored map[string]string) string {
	return strings.Trim(c.describeDefaults(stored)+"; "+outboxWarning(stored), "; ")
}

// outboxWarning is empty unless PostgreSQL's source routes an outbox and publishes its tables one
// by one.
func outboxWarning(settings map[string]string) string {
	class, mode := strings.TrimSpace(settings["connector.class"]), settings["publication.autocreate.mode"]
	if strings.TrimSpace(mode) != "filtered" && (mode != "" || class != "PostgresConnector") {
		return ""
	}
	if !routesOutbox(settings) {
		return ""
	}
	condition := "with publication.autocreate.mode=filtered"
	isOwn := class == "PostgresConnector" && !followsJava(settings, false)
	if isOwn && storedDefaults(settings)["publication.all.inserts"] != "" && settings["publication.all.inserts"] == "" {
		condition += ", and no superuser at the first start"
	}
	return condition + ", an outbox table or partition that is created later " +
		"can lose its first events: use a publication FOR ALL TABLES WITH (publish = 'insert')"
}

func (c *Catalog) describeDefaults(stored map[string]string) string {
	switch kept := c.DescribeEdition(stored); {
	case strings.TrimSpace(stored["behavior"]) != "" || !IsMarked(c.Mark(stored)):
		return kept
	case kept != "" && IsMarked(stored):
		return "its Java class names get Java's defaults and formats, but " + kept
	case IsMarked(stored):
		return "its Java class names get Java's defaults and formats; behavior=troupe gives those of Troupe 0.3.0"
	}
	return "it keeps the defaults and formats of Troupe 0.3.0, since its name dates from that release or its " +
		"feature level; behavior=java gives Java's, and can move keys to other partitions"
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
	return hasJavaName && IsMarked(settings)
}

// useFor returns the use of a converter, transform or predicate with a name. The default converter
// has no name, and follows its connector.
func (b builder) useFor(name string) connect.Use {
	use := b.use
	inherits := use.IsDefault && b.config.JavaClass() != ""
	use.IsJava = followsJava(b.settings, strings.Contains(name, ".") || inherits)
	return use
}

// withDefaults returns the settings of a transform. Only its short name gets the stored defaults.
func (b builder) withDefaults(class, prefix string, defined []connect.Setting) []connect.Setting {
	if b.use.IsJava || strings.Contains(b.settings[prefix+"type"], ".") {
		return defined
	}
	return withStoredDefaults(class, defined, b.settings)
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
	maps.Copy(java.Defaults, keptDefaults(&java, settings))
	return connector, &java, nil
}
