package main

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
)

// schemas describe an order with a list of items, in each format.
var schemas = map[format.Type]string{
	format.Avro: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},
		{"name":"paid","type":"boolean"},{"name":"note","type":["null","string"]},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[{"name":"sku","type":"string"},
		{"name":"title","type":"string"},{"name":"count","type":"int"},{"name":"price","type":"double"}]}}}]}`,
	format.Protobuf: `syntax = "proto3";
		message Order { int64 id = 1; string customer = 2; bool paid = 3; string note = 4; repeated Item items = 5; }
		message Item { string sku = 1; string title = 2; int32 count = 3; double price = 4; }`,
	format.JSON: `{"type":"object","required":["id","customer","items"],"additionalProperties":false,"properties":{
		"id":{"type":"integer"},"customer":{"type":"string"},"paid":{"type":"boolean"},"note":{"type":["null","string"]},
		"items":{"type":"array","items":{"type":"object","required":["sku","count"],"properties":{"sku":{"type":"string"},
		"title":{"type":"string","maxLength":200},"count":{"type":"integer","minimum":1},"price":{"type":"number"}}}}}}`,
}

const recordBytes = 1000

// payloadOf returns an order with as many items as it takes to reach recordBytes.
func payloadOf(typ format.Type, number int) (payload []byte, err error) {
	schema, err := parse.Schema(format.Source{Type: typ, Text: schemas[typ]})
	if err != nil {
		return nil, err
	}
	message, err := schema.Message(nil)
	var items []string
	for n := number; err == nil && len(payload) < recordBytes; n = (n*31 + 7) % 100_003 {
		items = append(items, fmt.Sprintf(`{"sku":"SKU-%06d","title":"An article of the catalog with number %d","count":%d,"price":%d.5}`,
			n, n*n, 1+n%99, n%1000))
		order := fmt.Sprintf(`{"id":%d,"customer":"customer-%d@example.com","paid":true,"note":"leave it at the door","items":[%s]}`,
			number, number, strings.Join(items, ","))
		payload, err = message.AppendPayload(nil, []byte(order))
	}
	return payload, err
}
