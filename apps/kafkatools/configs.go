package kafkatools

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var configsTool = tool{
	name: "kafka-configs",
	help: `Describe or change the configuration of a topic, broker, user, client or IP address.

  kafka-configs --bootstrap-server localhost:9092 --alter --entity-type topics --entity-name orders --add-config retention.ms=60000
  kafka-configs --bootstrap-server localhost:9092 --alter --user anna --add-config 'SCRAM-SHA-512=[password=secret]'

  --bootstrap-server HOST:PORT   the broker; required
  --command-config FILE          client properties, such as a login
  --entity-type TYPE             topics, brokers, users, clients or ips; groups with a name
  --entity-name NAME | --entity-default
  --topic, --broker, --user, --client, --ip, --group NAME           the same in one option
  --broker-defaults, --user-defaults, --client-defaults, --ip-defaults
  --describe   [--all]
  --alter      [--add-config 'a=1,b=[2,3]' | --add-config-file FILE] [--delete-config a,b]
`,
	syntax: syntax{
		switches: "alter describe all entity-default client-defaults user-defaults broker-defaults ip-defaults force",
		values:   "bootstrap-server command-config entity-type entity-name add-config add-config-file delete-config topic client user broker ip group",
		refused:  "bootstrap-controller broker-logger client-metrics",
		recent:   "bootstrap-controller client-metrics group",
	},
	run: runConfigs,
}

// resourceTypes has the entity types with settings. The others have quotas.
var resourceTypes = map[string]kmsg.ConfigResourceType{
	"topics": kmsg.ConfigResourceTypeTopic, "brokers": kmsg.ConfigResourceTypeBroker,
	"groups": kmsg.ConfigResourceTypeGroupConfig,
}

// entity is the subject of kafka-configs. Only users and clients can be combined.
type entity struct {
	types []string
	// names belong to the types with the same index, and can be fewer. "" is the default entity.
	names []string
}

// singular returns the first type without its plural ending.
func (e entity) singular() string { return strings.TrimSuffix(e.types[0], "s") }

// changes are the properties of --alter.
type changes struct {
	set    map[string]string
	delete []string
}

func (ch changes) names() []string {
	return append(slices.Sorted(maps.Keys(ch.set)), ch.delete...)
}

func runConfigs(v *invocation) error {
	action := v.action("describe alter")
	v.exclude("describe", "add-config delete-config")
	v.check(v.has("bootstrap-server"), "--bootstrap-server must be specified.")
	e := parseEntity(v.options)
	var ch changes
	if action == "alter" {
		v.check(len(e.names) == len(e.types), "An entity name must be specified with --alter of %s", strings.Join(e.types, ","))
		ch = parseChanges(v.options)
	}
	c, err := v.connectAdmin()
	if err != nil {
		return err
	}
	defer c.close()
	_, hasSettings := resourceTypes[e.types[0]]
	switch {
	case action == "describe" && hasSettings:
		return describeSettings(v, c, e)
	case action == "describe":
		return describeQuotasAndUsers(v, c, e)
	case hasSettings:
		err = alterSettings(c, e, ch)
	default:
		err = alterQuotasOrUser(c, e, ch)
	}
	if err != nil {
		return err
	}
	if e.names[0] == "" {
		v.printf("Completed updating default config for %s in the cluster.\n", e.types[0])
	} else {
		v.printf("Completed updating config for %s %s.\n", e.singular(), e.names[0])
	}
	return nil
}

// parseEntity notes a mistake in o.err.
func parseEntity(o *options) entity {
	const named, defaults = "topic client user broker ip group", "client-defaults user-defaults broker-defaults ip-defaults"
	o.exclude("entity-type entity-name entity-default", named+" "+defaults)
	e := entity{types: o.all("entity-type")}
	for _, g := range o.given {
		if g.name == "entity-name" {
			e.names = append(e.names, g.value)
		} else if g.name == "entity-default" {
			e.names = append(e.names, "")
		}
	}
	for _, name := range o.present(named + " " + defaults) {
		e.types = append(e.types, strings.TrimSuffix(name, "-defaults")+"s")
		e.names = append(e.names, o.value(name))
	}
	for _, kind := range e.types {
		o.check(among("topics brokers users clients ips groups", kind),
			"the entity type %s is not supported: it must be one of topics, brokers, users, clients, ips, groups", kind)
	}
	o.check(len(e.types) > 0, "At least one entity type must be specified")
	isPair := slices.Equal(slices.Sorted(slices.Values(e.types)), []string{"clients", "users"})
	o.check(len(e.types) <= 1 || isPair, "Only 'users' and 'clients' entity types may be specified together")
	o.check(len(e.names) <= len(e.types), "More entity names specified than entity types")
	if o.err != nil {
		return e
	}
	o.check(!among("topics groups", e.types[0]) || !slices.Contains(e.names, ""), "--entity-default must not be specified for %s", e.types[0])
	o.check(e.types[0] != "groups" || len(e.names) == 1, "the entity type groups is not supported without --entity-name")
	if e.types[0] == "brokers" && len(e.names) == 1 && e.names[0] != "" {
		_, err := strconv.ParseInt(e.names[0], 10, 32)
		o.check(err == nil, "The entity name for brokers must be a valid integer broker id, but it is: %s", e.names[0])
	}
	return e
}

var configName = regexp.MustCompile(`^[$a-zA-Z0-9._-]*$`)

// parseChanges notes a mistake in o.err.
func parseChanges(o *options) changes {
	o.exclude("add-config", "add-config-file")
	o.check(len(o.present("add-config add-config-file delete-config")) > 0,
		"At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter")
	ch := changes{set: o.readProperties("add-config-file", "")}
	if o.has("add-config") {
		for _, pair := range withoutTrailingEmpty(splitOutsideBrackets(o.value("add-config"), ',')) {
			parts := splitOutsideBrackets(pair, '=')
			if len(parts) != 2 {
				o.fail(usagef(`Invalid entity config: all configs to be added must be in the format "key=val" or "key=[val1,val2]" ` +
					"to group values which contain commas."))
				break
			}
			ch.set[strings.TrimSpace(parts[0])] = strings.TrimSpace(strings.NewReplacer("[", "", "]",
				"").Replace(parts[1]))
		}
	}
	for name := range ch.set {
		o.check(configName.MatchString(name), "Invalid character found for config key: %s", name)
	}
	for _, list := range o.all("delete-config") {
		for _, name := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
			ch.delete = append(ch.delete, strings.TrimSpace(name))
		}
	}
	return ch
}

// splitOutsideBrackets splits at each separator whose next bracket is not a closing one.
func splitOutsideBrackets(s string, separator byte) (parts []string) {
	start := 0
	for i := range len(s) {
		if s[i] != separator {
			continue
		}
		if next := strings.IndexAny(s[i:], "[]"); next < 0 || s[i+next] == '[' {
			parts = append(parts, s[start:i])
			start = i + 1
		}
	}
	return append(parts, s[start:])
}

func alterSettings(c *cluster, e entity, ch changes) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: resourceTypes[e.types[0]],
		ResourceName: e.names[0]}
	for _, name := range ch.delete {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name,
			Op: kmsg.IncrementalAlterConfigOpDelete, Value: new("")})
	}
	for _, name := range slices.Sorted(maps.Keys(ch.set)) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name,
			Op: kmsg.IncrementalAlterConfigOpSet, Value: new(ch.set[name])})
	}
	// franz-go does not wait for a broker that it has not found yet.
	if _, err := c.brokers(); err != nil {
		return err
	}
	request := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	_, err := send(c, "incrementalAlterConfigs", request, func(r *kmsg.IncrementalAlterConfigsResponse) (err error) {
		for _, result := range r.Resources {
			err = cmp.Or(err, responseError(result.ErrorCode, result.ErrorMessage))
		}
		return err
	})
	return err
}

// configSources has Java's names for the sources of settings, by their numbers.
var configSources = []string{
	"UNKNOWN", "DYNAMIC_TOPIC_CONFIG", "DYNAMIC_BROKER_CONFIG", "DYNAMIC_DEFAULT_BROKER_CONFIG", "STATIC_BROKER_CONFIG",
	"DEFAULT_CONFIG", "DYNAMIC_BROKER_LOGGER_CONFIG", "DYNAMIC_CLIENT_METRICS_CONFIG", "DYNAMIC_GROUP_CONFIG",
}

func sourceName(source kmsg.ConfigSource) string {
	if source < 0 || int(source) >= len(configSources) {
		return configSources[0]
	}
	return configSources[source]
}

func describeSettings(v *invocation, c *cluster, e entity) error {
	existing, err := existingEntities(c, e)
	if err != nil {
		return err
	}
	if len(e.names) > 0 {
		if !slices.Contains(existing, e.names[0]) && !v.has("all") {
			v.printf("The %s '%s' doesn't exist and doesn't have dynamic config.\n", e.singular(), e.names[0])
			return nil
		}
		existing = e.names
	}
	for _, name := range existing {
		dynamic := "DYNAMIC_" + strings.ToUpper(e.singular()) + "_CONFIG"
		switch {
		case name == "":
			dynamic = "DYNAMIC_DEFAULT_BROKER_CONFIG"
			v.printf("Default configs for %s in the cluster are:\n", e.types[0])
		case v.has("all"):
			v.printf("All configs for %s %s are:\n", e.singular(), name)
		default:
			v.printf("Dynamic configs for %s %s are:\n", e.singular(), name)
		}
		found, err := c.configs(resourceTypes[e.types[0]], name)
		if err != nil {
			return err
		}
		slices.SortFunc(found[name],
			func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return strings.Compare(a.Name, b.Name) })
		for _, config := range found[name] {
			if v.has("all") || sourceName(config.Source) == dynamic {
				v.printf("  %s\n", formatSetting(&config))
			}
		}
	}
	return nil
}

func formatSetting(c *kmsg.DescribeConfigsResponseResourceConfig) string {
	var synonyms []string
	for _, s := range c.ConfigSynonyms {
		synonyms = append(synonyms, sourceName(s.Source)+":"+s.Name+"="+orNull(s.Value))
	}
	return fmt.Sprintf("%s=%s sensitive=%t synonyms={%s}", c.Name, orNull(c.Value), c.IsSensitive,
		strings.Join(synonyms, ", "))
}

// existingEntities returns the names of an entity's type in Kafka's order.
func existingEntities(c *cluster, e entity) (names []string, err error) {
	if e.types[0] == "groups" {
		return existingGroup(c, e.names[0])
	}
	all, err := c.metadata("listTopics", nil)
	if err != nil {
		return nil, err
	}
	if e.types[0] == "topics" {
		return hashOrder(topicNames(all), defaultCapacity, stringHash), nil
	}
	for _, b := range all.Brokers {
		names = append(names, strconv.Itoa(int(b.NodeID)))
	}
	return append(names, ""), nil
}

// existingGroup returns the name if a group or some of its settings exist.
func existingGroup(c *cluster, name string) ([]string, error) {
	groups, err := send[*kmsg.ListGroupsResponse](c, "listGroups", kmsg.NewPtrListGroupsRequest(), nil)
	if err != nil {
		return nil, err
	}
	found, err := c.configs(kmsg.ConfigResourceTypeGroupConfig, name)
	isSet := func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		return sourceName(c.Source) == "DYNAMIC_GROUP_CONFIG"
	}
	if slices.ContainsFunc(found[name], isSet) ||
		slices.ContainsFunc(groups.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == name }) {
		return []string{name}, err
	}
	return nil, err
}
