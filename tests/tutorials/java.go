//go:build integration

package main

import "github.com/troupe-broker/troupe/sdk"

// A build against 0.3.0 takes testdata/java.go instead of this file.
var (
	javaLong    = sdk.Long()
	javaInteger = sdk.Integer()
	javaDouble  = sdk.Double()
)
