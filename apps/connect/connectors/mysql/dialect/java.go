package dialect

import "github.com/troupe-broker/troupe/sdk/connect"

// behavior lists the changes that a Java class makes to the dialect. The zero value is our own.
type behavior struct {
	// listsAllDatabases looks for tables beyond the URL's database, and ignores schema.pattern.
	listsAllDatabases bool
	// keepsServerZone leaves the session in the server's time zone, so a TIMESTAMP is a local time.
	keepsServerZone bool
	// hasDriverTypes makes a BIT one byte and a YEAR a date, and exempts DECIMAL from numeric.mapping.
	// A jdbc:mariadb: URL then has the defaults of MariaDB's driver.
	hasDriverTypes bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{listsAllDatabases: true, keepsServerZone: true, hasDriverTypes: true}
}
