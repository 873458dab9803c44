package catalog

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// serveCreation mocks a catalog whose refuse returns the reason against a new table, or "". Only
// the namespace shop has a location. Requests must be signed for a service.
func serveCreation(t *testing.T, service string, refuse func(name, location string) string) (settings []string) {
	table := tableJSON(t)
	server := serve(t, func(w http.ResponseWriter, q *http.Request) {
		var body struct{ Name, Location string }
		_ = json.NewDecoder(q.Body).Decode(&body) // a GET has none
		switch {
		case !strings.Contains(q.Header.Get("Authorization"), "/eu-west-1/"+service+"/aws4_request"):
			w.WriteHeader(http.StatusForbidden)
		case strings.HasSuffix(q.URL.Path, "/namespaces/shop"):
			fmt.Fprint(w, `{"properties":{"location":"s3://lake/shop.db/"}}`)
		case strings.HasSuffix(q.URL.Path, "/tables") && refuse(body.Name, body.Location) != "":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, `{"error":{"message":%q}}`, refuse(body.Name, body.Location))
		default:
			fmt.Fprint(w, table)
		}
	})
	return []string{"uri=" + server.URL + "/iceberg", "rest.sigv4-enabled=true", "rest.signing-name=" + service,
		"rest.signing-region=eu-west-1", "rest.access-key-id=key", "rest.secret-access-key=hush"}
}

// Glue's refusals are quoted in duckdb/duckdb-iceberg#1128 and apache/iceberg#11921.
func TestGlueGetsALocation(t *testing.T) {
	for _, refusal := range []string{"Location information cannot be null while creating an iceberg table",
		"Cannot parse missing string: location"} {
		settings := serveCreation(t, "glue", func(_, location string) string {
			if location == "s3://lake/shop.db/orders" || location == "s3://base/default/items" {
				return ""
			}
			return refusal
		})
		glue, items := open(t, "", settings...), Name{Table: "items"}
		create(t, glue, orders)
		wantRefusal(t, errorOf(glue.Create(t.Context(), items, definition())), "table-root")
		create(t, open(t, "", append(settings, "table-root=s3://base/")...), items)
	}
}

// The pattern follows "Naming rules for tables and namespaces" in the user guide of Amazon S3.
func TestS3TablesGetValidNames(t *testing.T) {
	const bucket = "arn:aws:s3tables:eu-west-1:111122223333:bucket/lake"
	settings := serveCreation(t, "s3tables", func(name, location string) string {
		if location == "" && regexp.MustCompile(`^[a-z0-9]([a-z0-9_]*[a-z0-9])?$`).MatchString(name) {
			return ""
		}
		return "invalid table"
	})
	for warehouse, want := range map[string]string{bucket: "shop_order_items", "111122223333": "_shop_Order-Items",
		"111122223333:s3tablescatalog/lake": "shop_order_items"} {
		c, err := connect.NewConfig(Settings(), map[string]string{prefix + "warehouse": warehouse})
		must(t, err)
		name := Name{[]string{"shop"}, TableFor(c, "_shop.Order-Items")}
		if name.Table != want {
			t.Errorf("%s gets the table %s", warehouse, name)
		}
		if warehouse == bucket {
			create(t, open(t, "", append(settings, "warehouse="+bucket)...), name)
		}
	}
}
