// Package scrub makes names valid for Avro and Protobuf.
package scrub

import (
	"net/url"
	"strings"
)

// Name returns a name that Avro and Protobuf allow, as Confluent's converters make it.
func Name(name string) string {
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune("%+-.~", r) {
			return '_'
		}
		return r
	}, url.QueryEscape(name))
	if name == "" || name[0] <= '9' {
		return "x" + name
	}
	return name
}
