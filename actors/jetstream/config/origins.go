package config

import (
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Finder returns the configuration of a stream; nil if there is none with that name.
type Finder func(name string) *server.StreamConfig

func noStreams(string) *server.StreamConfig { return nil }

// IsForeign reports whether a stream to copy belongs to another domain or account. A stream of this
// cluster with the same name is not meant then.
func IsForeign(from *server.StreamSource) bool {
	return from.External != nil && !slices.Contains([]string{"", "$JS.API", "$JS." + message.NATSDomain + ".API"}, from.External.ApiPrefix)
}

// Origins returns the streams of this cluster that a stream copies. c may be nil.
func Origins(c *server.StreamConfig) []*server.StreamSource {
	if c == nil {
		return nil
	}
	return slices.DeleteFunc(append(slices.Clone(c.Sources), c.Mirror), func(from *server.StreamSource) bool { return from == nil || IsForeign(from) })
}

// checkOrigins compares a stream with those that it copies. A mirror answers direct gets if the
// mirrored stream does.
func checkOrigins(c *server.StreamConfig, find Finder) *server.ApiError {
	for _, from := range Origins(c) {
		origin := find(from.Name)
		if origin == nil {
			continue
		}
		larger := c.MaxMsgSize > 0 && origin.MaxMsgSize > c.MaxMsgSize
		switch {
		case larger && from == c.Mirror:
			return server.NewJSMirrorMaxMessageSizeTooBigError()
		case larger:
			return server.NewJSSourceMaxMessageSizeTooBigError()
		case from == c.Mirror:
			c.MirrorDirect = origin.AllowDirect
		}
	}
	if copiesItself(c, find) {
		return Invalid("detected cycle")
	}
	return nil
}

// copiesItself reports whether messages of a stream would return to it, and so be copied without
// end. Two streams may copy each other with filters that leave out their own subjects.
func copiesItself(c *server.StreamConfig, find Finder) bool {
	seen := map[string]bool{}
	for open := []*server.StreamConfig{c}; len(open) > 0; open = open[1:] {
		one := open[0]
		for _, from := range Origins(one) {
			own := func(s string) bool { return subject.Overlap(s, from.FilterSubject) }
			if from.Name == c.Name && (from == one.Mirror || from.FilterSubject == "" || slices.ContainsFunc(one.Subjects, own)) {
				return true
			}
			if from.Name == c.Name || seen[from.Name] {
				continue
			}
			seen[from.Name] = true
			if next := find(from.Name); next != nil {
				open = append(open, next)
			}
		}
	}
	return false
}
