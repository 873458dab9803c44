//go:build integration

package records

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/web"
)

func TestFieldsAreColumns(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.user.Masks = mask.Rules{{Topics: []string{"t"}, Fields: []string{"card"}}}
	s.create("t", 1)
	r := kgo.KeyStringRecord(`{"id":7}`,
		`{"id":9007199254740993,"a.b":{"c":1.50},"items":[{"sku":"=1+1"}],"<u>":"<b>","card":{"number":"private"}}`)
	r.Headers = []kgo.RecordHeader{{Key: "x.y", Value: []byte("shop")}}
	s.produce(s.kafka, "t", r, &kgo.Record{})
	const columns = "id, value.a.b.c, items[0].sku, items.1, <u>, card.number, key.id, headers.x.y, $.items,"
	file := s.get(web.URL("records-export", "topic", "t", "format", "csv", "columns", columns))
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	s.must(err)
	for i, want := range []string{
		"value.id|value.a.b.c|value.items.0.sku|value.items.1|value.<u>|value.card.number|key.id|headers.x.y|value.items",
		`9007199254740993|1.50|'=1+1||<b>|[masked]|7|shop|[{"sku":"=1+1"}]`,
		"||||||||",
	} {
		if got := strings.Join(rows[i][9:], "|"); got != want {
			t.Errorf("row %d is %s, want %s", i, got, want)
		}
	}
	page := s.get(web.URL("records", "topic", "t", "columns", columns, "live", "on"))
	s.expect(find(`data-events="([^"]*)"`, page), "columns=id")
	s.expect(page, "&lt;u&gt;")
	for _, unwanted := range []string{"<b>", "<u>", "private"} {
		if strings.Contains(page, unwanted) {
			t.Errorf("the page has %s", unwanted)
		}
	}
	s.expect(s.search("t", "columns", strings.Repeat("a,", columnsMax+1)).text, "at most 12 columns")
	s.expect(s.search("t", "columns", "items[*].sku").text, "write a field")
}
