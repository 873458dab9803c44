package objects

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/apps/connect/shared/headerless"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkLosses fails if the objects would lack an exact value of a record, unless that is accepted.
func (o *sinkOptions) checkLosses(t *connect.Task, r *connect.Record) error {
	hasHeaders := false
	for _, f := range o.formats {
		hasHeaders = hasHeaders || f.Part == format.Headers ||
			(f.Envelope != nil && slices.Contains(f.Envelope.Fields, "headers"))
		if f.Name != format.Avro || f.Envelope != nil || f.Part == format.Headers {
			continue
		}
		d := r.Value
		if f.Part == format.Keys {
			d = r.Key
		}
		if err := checkAvroNumbers(t, r, d); err != nil {
			return err
		}
	}
	if hasHeaders {
		return nil
	}
	err := headerless.Check(t, r)
	// Aiven's classes lack the setting.
	if loss, isLoss := err.(*connect.LossError); isLoss && t.Config.Text("store.kafka.headers") == "false" {
		loss.Remedy = "set store.kafka.headers=true, or " + loss.Remedy
	}
	return err
}

// checkAvroNumbers checks a value without a schema, whose numbers Avro stores as longs and doubles.
func checkAvroNumbers(t *connect.Task, r *connect.Record, d connect.Data) error {
	if d.Schema != nil || !exceedsDouble(d.Value) {
		return nil
	}
	loss := connect.Loss{Table: r.From.Topic, Cause: "Avro rounds a number without a schema to a double",
		Remedy: "write JSON or Parquet"}
	if !convert.IsObject(d) {
		return t.Losses.Check(loss)
	}
	for name, field := range convert.Fields(d) {
		if !exceedsDouble(field.Value) {
			continue
		}
		loss.Column = name
		if err := t.Losses.Check(loss); err != nil {
			return err
		}
	}
	return nil
}

// exceedsDouble reports whether plain JSON has a number whose digits a double does not keep.
func exceedsDouble(value any) bool {
	switch v := value.(type) {
	case connect.Number:
		f, err := strconv.ParseFloat(string(v), 64)
		// The encoder refuses a number that is out of range.
		return err == nil && !convert.PrintsAs(f, 64, string(v), true)
	case []any:
		return slices.ContainsFunc(v, exceedsDouble)
	case connect.Map:
		return slices.ContainsFunc(v, func(e connect.Entry) bool { return exceedsDouble(e.Value) })
	}
	return false
}
