package store

import "github.com/troupe-broker/troupe/sdk/connect"

// behavior lists the changes that a Java class makes to a store, besides its settings and defaults.
// The zero value is our own behavior.
type behavior struct {
	// completesEndpoint reads a bucket's store.url as Amazon's SDK does: the default is the worker's
	// endpoint, and a bare host means HTTPS.
	completesEndpoint bool
	// prefersKeys uses the keys of the settings even if one of Amazon's providers is named.
	prefersKeys bool
	// fallsBackToPodRole uses the role from EKS or ECS if the worker has no keys either.
	fallsBackToPodRole bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{
		completesEndpoint:  true,
		prefersKeys:        true,
		fallsBackToPodRole: true,
	}
}
