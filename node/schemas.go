package node

import (
	"runtime/debug"

	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
)

// parsedSchemasBytesMax is the size of the cache of parsed schemas on a node with much memory.
const parsedSchemasBytesMax = 256 << 20

// newSchemaCache returns the node's one cache of parsed schemas. It gets a sixteenth of the memory
// limit.
func newSchemaCache() *parse.Cache {
	return parse.NewCache(int(min(debug.SetMemoryLimit(-1)/16, parsedSchemasBytesMax)))
}
