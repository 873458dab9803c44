package postgres

import "github.com/troupe-broker/troupe/sdk/connect"

// behavior lists the changes that a Java class makes to a connection, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// readsDriverProperties adds settings such as connection.sslmode to the URL, and reads ssl=require
	// as the JDBC driver does.
	readsDriverProperties bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{
		readsDriverProperties: true,
	}
}
