package content

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// A source continues after its last copy, whatever white space other than a blank its filter has.
func TestCopiesOfFiltersWithUnicodeSpaces(t *testing.T) {
	c := New(server.StreamConfig{}, 1, index.Files{})
	c.rememberCopy("ORDERS 7 a\u3000b.* > a\u3000b.c")
	if c.Copied["ORDERS a\u3000b.* >"] != 7 {
		t.Errorf("copied: %v", c.Copied)
	}
}
