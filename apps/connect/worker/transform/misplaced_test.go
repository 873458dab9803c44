package transform

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestAFieldThatATransformWouldMissStopsIt(t *testing.T) {
	const mask, replace = "MaskField$Value fields=", "ReplaceField$Value "
	text := connect.String("x")
	decimal := structOf("io.debezium.data.VariableScaleDecimal", "scale", integer(1))
	check(t, []example{
		{mask + "id", event("c"), `error: "before.id" would pass unchanged`},
		{mask + "after.id", event("c"), `error: "after.id" would pass`},
		{javaPackage + mask + "NAME", order(), `error: "name" would pass`},
		{mask + "ssn", plain(`{"people":[{"id":1},{"SSN":"x"}]}`), `error: "people.SSN" would pass`},
		{mask + "ssn", plain(`{"after_ssn":"x"}`), `error: "after_ssn" would pass`},
		{mask + "ssn", plain(`{"owner.ssn":"x"}`), `error: "owner.ssn" would pass`},
		{mask + "ssn", structOf("", "tags", connect.Data{Value: connect.Map{{Key: "ssn", Value: "x"}},
			Schema: &connect.Schema{Type: connect.TypeMap, Keys: text.Schema, Items: text.Schema}}),
			`error: "tags.ssn"`},
		{replace + "exclude=id", event("d"), `error: "before.id" would pass`},
		{replace + "include=ID,name", order(), "error: accept.loss=shop.orders.ID"},

		{mask + "ssn", plain(`{"has_ssn":true}`), `{"has_ssn":true}`},
		{mask + "ssn,owner", plain(`{"owner":{"ssn":"x"}}`), `{"owner":{}}`},
		{replace + "exclude=ssn,owner", plain(`{"owner":{"ssn":"x"},"id":1}`), `{"id":1}`},
		{replace + "include=ssn,owner", plain(`{"owner":{"ssn":"x"},"id":1}`), `{"owner":{"ssn":"x"}}`},
	})
	for name, value := range map[string]connect.Data{
		"scale": structOf("", "price", decimal),
		"name":  structOf("io.debezium.connector.mysql.SchemaChangeValue", "source", structOf("", "name", text)),
	} {
		apply, _ := build(Classes(), mask+name, false)
		if _, err := apply(&connect.Record{Value: value}); err != nil {
			t.Errorf("%s is no column: %v", name, err)
		}
	}
}
