package cdc

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// A row that is gone counts too, since a source or a sink can leave out its delete.
func TestNeedsEarlier(t *testing.T) {
	for header, want := range map[string]bool{"other": true, goneHeader: true, supersededHeader: false, After + "body": false} {
		r := connect.Record{Value: connect.Data{Value: connect.Map{{Key: "body", Value: Unavailable}}}, Headers: []connect.Header{{Key: header}}}
		c := Parse(&r)
		if got := c.NeedsEarlier(); got != want {
			t.Errorf("with the header %s: got %v, want %v", header, got, want)
		}
	}
}
