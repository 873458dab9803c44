package iceberg

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/maintain"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/transform"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// options are the settings in the form that a task uses.
type options struct {
	config   connect.Config
	behavior behavior
	rules    rows.Rules

	transformed transformed

	// tables are named with their namespaces, as are the keys of routes and own.
	tables []string
	routes map[string]*regexp.Regexp
	// own has the settings of single tables, by name and ending.
	own map[[2]string]string
	// The paths are nil without their settings.
	routePath, operationPath []string
	isDynamic                bool
	// movesRows deletes a key from the tables of other routes, and reportsShared only looks for it.
	movesRows, reportsShared bool

	creates, evolves, readsEvents bool
	// upserts and truncates are "true", "false", or empty if the records decide.
	upserts, truncates string
	writeProperties    map[string]string
}

func newOptions(c connect.Config) (*options, error) {
	b := behaviorOf(c)
	o := &options{config: c, behavior: b, routes: map[string]*regexp.Regexp{}, own: map[[2]string]string{},
		routePath: split(c.Text(routeSetting), "."), operationPath: split(c.Text(operationSetting), "."),
		isDynamic: c.Bool(dynamicSetting), creates: c.Bool(createSetting), evolves: c.Bool(evolveSetting),
		readsEvents: c.Bool(eventsSetting), upserts: c.Text(upsertSetting), truncates: c.Text(truncateSetting),
		writeProperties: c.Below(writePrefix), transformed: readTransforms(c)}
	o.readsEvents = o.readsEvents && (o.upserts != "false" || c.Has(eventsSetting))
	o.movesRows = c.Text(moveSetting) == "true"
	o.reportsShared = c.Text(moveSetting) == "" && o.routePath != nil
	o.rules = rows.Rules{ForcesOptional: c.Bool(optionalSetting), IgnoresCase: c.Bool(ignoreCaseSetting),
		UsesDefaults: c.Bool(nullDefaultSetting), KeepsPhysicalTypes: b.keepsPhysicalTypes,
		KeepsPhysicalTexts: c.Text(stringsSetting) == "physical",
		EvolveSetting:      evolveSetting, CaseSetting: ignoreCaseSetting}
	_, err := catalog.ParseName(o.qualify("table"))
	errs := []error{invalid(namespaceSetting, err)}
	for _, name := range c.List(tablesSetting) {
		_, err := catalog.ParseName(o.qualify(name))
		errs = append(errs, invalid(tablesSetting, err))
		if !slices.Contains(o.tables, o.qualify(name)) {
			o.tables = append(o.tables, o.qualify(name))
		}
	}
	for name, value := range c.Below(tablePrefix) {
		errs = append(errs, invalid(tablePrefix+name, o.addTableSetting(name, strings.TrimSpace(value))))
	}
	_, err = spec.ParsePartitionSpec(c.Text(defaultPrefix+partitionEnding), nil)
	errs = append(errs, invalid(defaultPrefix+partitionEnding, err), o.checkRouting(), o.checkKeys(), o.checkColumns())
	for _, prefix := range []string{createPrefix, writePrefix} {
		for name, value := range c.Below(prefix) {
			errs = append(errs, invalid(prefix+name, o.checkProperty(name, value)))
		}
	}
	return o, errors.Join(errs...)
}

func invalid(setting string, err error) error {
	if err == nil {
		return nil
	}
	return connect.Invalid(setting, "%v", err)
}

func split(list, separator string) (items []string) {
	for item := range strings.SplitSeq(list, separator) {
		items = append(items, strings.TrimSpace(item))
	}
	if slices.Equal(items, []string{""}) {
		return nil
	}
	return items
}

func (o *options) addTableSetting(setting, value string) (err error) {
	dot := strings.LastIndexByte(setting, '.')
	name, ending := o.qualify(setting[:max(dot, 0)]), setting[dot+1:]
	o.own[[2]string{name, ending}] = value
	endings := []string{keysEnding, partitionEnding, branchEnding, routeEnding, typesEnding, renamesEnding}
	switch {
	case dot < 1 || !slices.Contains(endings, ending):
		return errors.New("it has no effect: a table has " + strings.Join(endings, ", "))
	case o.tables != nil && !slices.Contains(o.tables, name):
		return fmt.Errorf("it has no effect, since %s does not list %q", tablesSetting, name)
	case ending == partitionEnding:
		_, err = spec.ParsePartitionSpec(value, nil)
	case ending == routeEnding && (o.routePath == nil || o.isDynamic):
		return fmt.Errorf("it has no effect without %s and %s", tablesSetting, routeSetting)
	case ending == routeEnding:
		o.routes[name], _, err = transform.Replacement("^(?:"+value+")$", "")
	}
	return err
}

func (o *options) checkRouting() error {
	switch {
	case o.movesRows && (o.routePath == nil || (o.upserts == "false" && o.operationPath == nil && !o.readsEvents)):
		return connect.Invalid(moveSetting, "it has no effect without %s and upserts", routeSetting)
	case o.isDynamic && o.tables != nil:
		return connect.Invalid(tablesSetting, "it has no effect with %s: remove one of them", dynamicSetting)
	case o.isDynamic && o.routePath == nil:
		return connect.Invalid(routeSetting, "%s needs the field that names the table", dynamicSetting)
	case o.followsTopics() && (o.behavior.needsTables || o.routePath != nil):
		return connect.Invalid(tablesSetting, "name the tables, or set %s", dynamicSetting)
	case o.tables != nil && o.routePath != nil && len(o.routes) == 0:
		return connect.Invalid(routeSetting, "no table would get a record: set %sTABLE.%s", tablePrefix, routeEnding)
	}
	return nil
}

func (o *options) checkKeys() error {
	if o.upserts != "false" || o.operationPath != nil || o.creates || o.readsEvents {
		return nil
	}
	for _, name := range append([]string{""}, o.tables...) {
		if o.ofTable(name, keysEnding) != "" {
			return connect.Invalid(upsertSetting, "%s has no effect without it: set it to true, or remove them", keysEnding)
		}
	}
	return nil
}

// checkProperty refuses a table property with which a table could not be written.
func (o *options) checkProperty(name, value string) error {
	if name == "write.upsert.enabled" && strings.EqualFold(value, "true") && !o.alwaysUpserts("") {
		return errors.New(upsertAdvice)
	}
	properties := map[string]string{name: value}
	schema := &spec.Schema{Fields: []spec.Field{{ID: 1, Name: "id", Type: spec.Type{Kind: spec.Long}}}}
	m, err := spec.NewMetadata("none", "none", schema, &spec.PartitionSpec{}, properties, 0)
	if err != nil {
		return err
	}
	if m.FormatVersion == 1 && o.alwaysUpserts("") {
		return delta.ErrFormat
	}
	_, err = datafile.NewLayout(schema, properties)
	return cmp.Or(m.CheckWritable(), err, maintain.Check(properties))
}

// ofTable returns a table's own setting, or the default for all tables.
func (o *options) ofTable(name, ending string) string {
	if value, has := o.own[[2]string{name, ending}]; has {
		return value
	}
	return strings.TrimSpace(o.config.Text(defaultPrefix + ending))
}

// alwaysUpserts reports whether the settings alone give a table one row for each key.
func (o *options) alwaysUpserts(name string) bool {
	return o.upserts == "true" || (o.ofTable(name, keysEnding) != "" && (o.upserts == "" || o.operationPath != nil))
}

func (o *options) followsTopics() bool { return o.tables == nil && !o.isDynamic }

func (o *options) qualify(name string) string {
	namespace := strings.TrimSpace(o.config.Text(namespaceSetting))
	if namespace != "" && !strings.Contains(name, ".") {
		return namespace + "." + name
	}
	return name
}

func (o *options) topicTable(topic string) string {
	return o.qualify(catalog.TableFor(o.config, topic))
}

// noteName returns that of a table's branch in a [note].
func (o *options) noteName(name string) string {
	return name + "\n" + cmp.Or(o.ofTable(name, branchEnding), spec.MainBranch)
}

func (o *options) interval(isDirectory bool) time.Duration {
	usual := time.Minute
	if isDirectory {
		usual = 10 * time.Second
	}
	return cmp.Or(o.config.Duration(intervalSetting), usual)
}

// metadataColumns returns those to fill. schema is nil for a new table.
func (o *options) metadataColumns(schema *spec.Schema, hasKey bool) (columns []string) {
	for _, item := range o.config.List(metadataSetting) {
		name := metadataPrefix + item
		if o.config.Has(metadataSetting) || (schema == nil && !hasKey) || (schema != nil && schema.Find(name) != nil) {
			columns = append(columns, name)
		}
	}
	return columns
}
