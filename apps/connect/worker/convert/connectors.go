package convert

import "github.com/troupe-broker/troupe/sdk/connect"

// AppendSinkJSON appends data as a sink writes it. decimals is BASE64 or NUMERIC, as for
// JsonConverter, or empty for the numbers of [AppendReadableJSON].
func AppendSinkJSON(dst []byte, d connect.Data, decimals string) ([]byte, error) {
	w := jsonWriter{hasNumericDecimals: decimals != "BASE64", hasNumericVariables: decimals == ""}
	return w.appendData(dst, d)
}

// AppendSinkText appends data as Java's toString does, such as Struct{id=1}.
func AppendSinkText(dst []byte, d connect.Data) []byte { return appendJavaText(dst, d.Schema, d.Value) }

// EnvelopeReader returns a JsonConverter that reads envelopes of schema and payload.
func EnvelopeReader() connect.Converter { return &jsonConverter{isEnveloped: true} }
