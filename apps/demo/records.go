package demo

import "time"

// product is a row of the compacted topic products, in plain JSON.
type product struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Cents int64  `json:"cents"`
}

var products = []product{
	{"espresso-beans", "Espresso beans, 1 kg", 2190}, {"green-tea", "Green tea, 100 g", 780}, {"grinder", "Hand grinder", 6400},
	{"kettle", "Gooseneck kettle", 4850}, {"mug", "Stoneware mug", 1400}, {"filters", "Paper filters", 390},
	{"teapot", "Cast iron teapot", 5900}, {"scale", "Pocket scale", 2450},
}

var countries = []string{"DE", "US", "FR", "GB", "JP", "BR", "IN", "SE"}

// pageView is a record of page-views, in msgpack.
type pageView struct {
	Path     string `msgpack:"path"`
	Country  string `msgpack:"country"`
	Referrer string `msgpack:"referrer"`
	Millis   int    `msgpack:"millis"`
}

// order is a record of orders, in Avro. Its ID is beyond what JavaScript's numbers hold.
type order struct {
	ID       int64     `avro:"id"`
	Product  string    `avro:"product"`
	Quantity int32     `avro:"quantity"`
	Cents    int64     `avro:"cents"`
	Country  string    `avro:"country"`
	Placed   time.Time `avro:"placed"`
	Coupon   *string   `avro:"coupon"`
}

// firstOrder is the first version of the schema of orders.
type firstOrder struct {
	ID       int64     `avro:"id"`
	Product  string    `avro:"product"`
	Quantity int32     `avro:"quantity"`
	Cents    int64     `avro:"cents"`
	Placed   time.Time `avro:"placed"`
}

// payment is a record of payments, with a JSON Schema.
type payment struct {
	Order   int64  `json:"order"`
	Cents   int64  `json:"cents"`
	Method  string `json:"method"`
	Country string `json:"country"`
}

// sale is a record of sales: an order with the name of its product.
type sale struct {
	Product string `json:"product"`
	Items   int32  `json:"items"`
	Cents   int64  `json:"cents"`
	Country string `json:"country"`
}

// shipmentSchema is that of the records of shipments.
const shipmentSchema = `syntax = "proto3";
package shop;

message Shipment {
  int64 order = 1;
  Carrier carrier = 2;
  string country = 3;

  enum Carrier {
    POST = 0;
    COURIER = 1;
    PICKUP = 2;
  }
}
`
