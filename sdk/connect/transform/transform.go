// Package transform has the transforms and predicates of Kafka Connect. It is no stable API.
package transform

import "github.com/troupe-broker/troupe/sdk/connect"

// Classes returns all transforms.
func Classes() []*connect.Class[connect.Transform] { return nil }

// Predicates returns all predicates.
func Predicates() []*connect.Class[connect.Predicate] { return nil }
