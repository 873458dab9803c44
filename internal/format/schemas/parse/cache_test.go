package parse

import (
	"fmt"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func TestCacheIsBoundedAndTellsSourcesApart(t *testing.T) {
	c := NewCache(20_000)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for i := range 200 {
				imported := fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, i+1)
				s, err := c.Schema(format.Source{Type: format.Avro, Text: "\ufeff\"F\"\r\n", Imports: []format.Import{{Name: "F", Text: imported}}})
				if err != nil {
					t.Error(err)
					return
				}
				if got, _ := s.Render("resolved"); got != imported {
					t.Errorf("got %s, want %s", got, imported)
				}
			}
		})
	}
	all.Wait()
	if c.bytes > c.bytesMax || c.bytes <= 0 || len(c.entries) != c.recent.Len() || len(c.entries) >= 200 {
		t.Errorf("the cache has %d bytes in %d entries", c.bytes, len(c.entries))
	}
}
