package dialect

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// options has the settings and the URL's parameters that choose tables and types.
type options struct {
	behavior
	// catalog is the name of the tables' database, or a LIKE pattern if it has a percent sign.
	catalog string
	// named has the tables of table.whitelist that are read although they are outside catalog.
	named             []string
	usesSchemaPattern bool

	isMariaDBDriver  bool
	tinyIntIsBoolean bool
	bitIsBoolean     bool
	yearIsDate       bool
	zeroDate         polling.ZeroDate
	isQueryMasked    bool
	// asksForBooleans is set if the URL itself turns any number of a TINYINT(1) into a boolean.
	asksForBooleans bool
}

func newOptions(c connect.Config, server *mysql.Server) (o options, err error) {
	name := strings.ToLower(strings.TrimSpace(c.Text("dialect.name")))
	if name != "" && !strings.Contains(name, "mysql") && !strings.Contains(name, "mariadb") &&
		!strings.Contains(name, "generic") {
		return o, connect.Invalid("dialect.name", "connection.url needs MySqlDatabaseDialect")
	}
	o = options{behavior: behaviorOf(c), isQueryMasked: c.Text("query.masked") != ""}
	scheme, _, _ := strings.Cut(strings.ToLower(c.Text("connection.url")), "://")
	o.isMariaDBDriver = o.hasDriverTypes && strings.Contains(scheme, "mariadb")
	hasBooleans := isOn(server, "transformedBitIsBoolean", o.isMariaDBDriver)
	o.tinyIntIsBoolean = hasBooleans && isOn(server, "tinyInt1isBit", true)
	o.asksForBooleans = isOn(server, "transformedBitIsBoolean", false) || isOn(server, "tinyInt1isBit", false)
	o.bitIsBoolean = !o.hasDriverTypes || (hasBooleans && o.isMariaDBDriver)
	o.yearIsDate = isOn(server, "yearIsDateType", o.hasDriverTypes)
	o.chooseCatalog(c, server)
	switch strings.ReplaceAll(strings.ToLower(server.Property("zeroDateTimeBehavior")), "_", "") {
	case "", "exception":
	case "converttonull":
		o.zeroDate = polling.ZeroIsNull
	case "round":
		o.zeroDate = polling.ZeroIsYearOne
	default:
		return o, connect.Invalid("connection.url", "zeroDateTimeBehavior must be EXCEPTION, CONVERT_TO_NULL or ROUND")
	}
	return o, nil
}

func (o *options) chooseCatalog(c connect.Config, server *mysql.Server) {
	o.usesSchemaPattern = !o.listsAllDatabases || strings.EqualFold(server.Property("databaseTerm"), "schema")
	o.catalog = strings.TrimSpace(c.Text("catalog.pattern"))
	meansCurrent := isOn(server, "nullDatabaseMeansCurrent",
		isOn(server, "nullCatalogMeansCurrent", !o.listsAllDatabases))
	switch {
	case o.catalog != "":
	case !meansCurrent, server.Database.Text == "", o.usesSchemaPattern && c.Text("schema.pattern") != "":
		o.catalog = "%"
	default:
		o.catalog = server.Database.Text
		for _, name := range c.List("table.whitelist") {
			o.named = append(o.named, unquote(name))
		}
	}
}

func isOn(server *mysql.Server, property string, byDefault bool) bool {
	if value := server.Property(property); value != "" {
		return slices.Contains([]string{"true", "yes", "1"}, strings.ToLower(value))
	}
	return byDefault
}

func unquote(name string) string { return strings.NewReplacer("`", "", `"`, "").Replace(name) }
