package node

import (
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// newSchemaCache returns the node's one cache of parsed schemas.
func newSchemaCache() *parse.Cache {
	return parse.NewCache(int(shares.ParsedSchemas.Of(memory.Limit())))
}
