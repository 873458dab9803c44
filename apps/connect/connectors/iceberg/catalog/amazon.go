package catalog

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const locationProperty = "table-root"

// TableFor returns the name of a topic's table.
func TableFor(c connect.Config, topic string) string {
	return foldName(lowered(c, "warehouse"), strings.ReplaceAll(topic, ".", "_"))
}

// FoldSource returns the name from which a synced table's copy gets its name in a warehouse.
func FoldSource(warehouse string, n tablesync.Name) tablesync.Name {
	n.Schema = foldName(strings.ToLower(warehouse), n.Schema)
	n.Table = foldName(strings.ToLower(warehouse), n.Table)
	return n
}

// foldName obeys S3 Tables, which allows only lower-case letters, digits and inner underscores,
// also behind Glue's endpoint.
func foldName(warehouse, name string) string {
	if !strings.Contains(warehouse, ":s3tables:") && !strings.Contains(warehouse, ":s3tablescatalog/") {
		return name
	}
	return strings.Trim(strings.ToLower(strings.NewReplacer("-", "_", ".", "_").Replace(name)), "_")
}

// sendDefinition leaves the location to the catalog, unless the settings have a root or the catalog
// asks for a location, as Glue does.
func (c *rest) sendDefinition(ctx context.Context, s *session, name Name, d Definition) (response, error) {
	d.Spec.Fields = append([]spec.PartitionField{}, d.Spec.Fields...)
	fields := object{"name": name.Table, "schema": d.Schema, "partition-spec": &d.Spec,
		"properties": d.propertiesIn(s.properties), "stage-create": false}
	sendBelow := func(parent string) (response, error) {
		if parent != "" {
			fields["location"] = strings.TrimRight(parent, "/") + "/" + name.Table
		}
		body, err := json.Marshal(fields)
		if err != nil {
			return response{}, err
		}
		return c.sendForKeys(ctx, s, s.request(s.tables(name), body))
	}
	if root := c.own.properties[locationProperty]; root != "" {
		return sendBelow(strings.TrimRight(root, "/") + "/" + strings.Join(namespaceOf(name), "/"))
	}
	refusal, err := sendBelow("")
	if refusal.status != http.StatusBadRequest || !strings.Contains(strings.ToLower(refusal.reason), "location") {
		return refusal, err
	}
	r, err := s.login.send(ctx, s.request(strings.TrimSuffix(s.tables(name), "/tables"), nil))
	if err != nil || r.isOutage() {
		return r, err
	}
	var namespace struct{ Properties struct{ Location string } }
	if json.Unmarshal(r.body, &namespace) != nil || namespace.Properties.Location == "" {
		return r, invalid(locationProperty, "the catalog refuses the table with %s, and shows no location of its "+
			"namespace: set a root such as s3://BUCKET/lake", refusal)
	}
	return sendBelow(namespace.Properties.Location)
}
