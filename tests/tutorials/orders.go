//go:build integration

package main

import (
	_ "embed"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// Order is a state of an order. Three services check each new one, and write to one topic. A fourth
// collects their results, and writes the order with its verdict back to the topic of orders.
type Order struct {
	ID       string  `avro:"id" json:"id"`
	Customer int64   `avro:"customer_id" json:"customer_id"`
	State    string  `avro:"state" json:"state"`
	Product  string  `avro:"product" json:"product"`
	Quantity int32   `avro:"quantity" json:"quantity"`
	Price    float64 `avro:"price" json:"price"`
}

// Validation is the result of one check of an order.
type Validation struct {
	Check  string `avro:"check"`
	Passed bool   `avro:"passed"`
}

const (
	checks = 3
	// An order is suspect if its customer reaches fraudLimit without a pause of more than visitGap.
	fraudLimit = 2000
	visitGap   = time.Hour
	// verdictSpan is how far apart an order and its validations can be.
	verdictSpan = 5 * time.Minute
)

//go:embed schemas/orders.avsc
var orderSchema string

func orderCodec(registry *schema.Registry) sdk.Codec[Order] {
	return schema.Avro[Order](registry, schema.Text(orderSchema))
}

func newOrders(t *streams.Topology, registry *schema.Registry) streams.Stream[string, Order] {
	return streams.From(t, "orders", sdk.String(), orderCodec(registry)).Filter(func(_ string, o Order) bool { return o.State == "CREATED" })
}

func checkDetails(t *streams.Topology, registry *schema.Registry, _ int) {
	streams.MapValues(newOrders(t, registry), func(_ string, o Order) Validation { return Validation{"details", o.Quantity > 0 && o.Price > 0} },
		schema.Avro[Validation](registry)).To("order-validations")
}

// visit has the last order of a customer's session, and the value of all.
type visit struct {
	Order string
	Total float64
}

func checkFraud(t *streams.Topology, registry *schema.Registry, _ int) {
	byCustomer := streams.GroupBy(newOrders(t, registry), "by-customer",
		func(_ string, o Order) int64 { return o.Customer }, sdk.Long())
	visits := streams.AggregateSessions(streams.Sessions(byCustomer, visitGap, 0), "visits",
		func(_ int64, o Order, v visit) visit { return visit{o.ID, v.Total + float64(o.Quantity)*o.Price} },
		func(_ int64, earlier, later visit) visit { return visit{later.Order, earlier.Total + later.Total} }, sdk.JSON[visit]())
	streams.Map(visits.Stream(), func(_ streams.Windowed[int64], v visit) (string, Validation) {
		return v.Order, Validation{"fraud", v.Total < fraudLimit}
	}, sdk.String(), schema.Avro[Validation](registry)).To("order-validations")
}

// demand is an order with the stock of its product.
type demand struct {
	Order Order
	Stock int32
}

// checkInventory reserves the stock for each order that it suffices for. Version 2 also reports how
// much is reserved.
func checkInventory(t *streams.Topology, registry *schema.Registry, version int) {
	stock := streams.FromTable(t, "warehouse", "stock", sdk.String(), sdk.Integer())
	byProduct := streams.KeyBy(newOrders(t, registry), func(_ string, o Order) string { return o.Product }, sdk.String()).Repartition("by-product")
	demands := streams.JoinTable(byProduct, stock, func(_ string, o Order, n int32) demand { return demand{o, n} }, sdk.JSON[demand]())
	reserved := streams.NewStore(t, "reserved", sdk.String(), sdk.Integer())
	validations := streams.Process(demands, streams.Processor[string, demand, string, Validation]{
		Stores: []streams.AnyStore{reserved},
		OnRecord: func(step *streams.Step[string, Validation], r streams.Record[string, demand]) error {
			needed, _ := reserved.Get(step, r.Key)
			needed += r.Value.Order.Quantity
			if needed <= r.Value.Stock {
				reserved.Put(step, r.Key, needed)
			}
			step.Emit(r.Value.Order.ID, Validation{"inventory", needed <= r.Value.Stock})
			return nil
		},
	}, sdk.String(), schema.Avro[Validation](registry))
	validations.To("order-validations")
	if version < 2 {
		return
	}
	streams.ProcessValues(stock.Stream(), streams.Processor[string, int32, string, int32]{
		Stores: []streams.AnyStore{reserved},
		OnRecord: func(step *streams.Step[string, int32], r streams.Record[string, int32]) error {
			n, _ := reserved.Get(step, r.Key)
			step.Emit(r.Key, r.Value-n)
			return nil
		},
	}, sdk.Integer()).To("free-stock")
}

// collectVerdicts validates an order when all checks have passed, and fails it for each that has
// not. The topic verdicts gets a copy.
func collectVerdicts(t *streams.Topology, registry *schema.Registry, _ int) {
	orders, validations := newOrders(t, registry), streams.From(t, "order-validations", sdk.String(), schema.Avro[Validation](registry))
	passes, failures := validations.Branch(func(_ string, v Validation) bool { return v.Passed })
	counts := streams.Count(streams.Sessions(streams.GroupByKey(passes), verdictSpan, 0), "passes").Stream()
	complete := streams.KeyBy(counts.Filter(func(_ streams.Windowed[string], n int64) bool { return n == checks }),
		func(w streams.Windowed[string], _ int64) string { return w.Key }, sdk.String()).Repartition("complete")
	window := streams.JoinWindow{Before: verdictSpan, After: verdictSpan}
	validated := streams.JoinStreams(complete, orders, "validated", window, inState[int64]("VALIDATED"), orderCodec(registry))
	failed := streams.JoinStreams(failures, orders, "failed", window, inState[Validation]("FAILED"), orderCodec(registry))
	verdicts := validated.Merge(failed)
	verdicts.To("orders")
	verdicts.To("verdicts")
}

func inState[V any](state string) func(string, V, Order) Order {
	return func(_ string, _ V, o Order) Order {
		o.State = state
		return o
	}
}
