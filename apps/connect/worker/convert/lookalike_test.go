package convert

import (
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestPlainJSONThatLooksLikeAnEnvelopeStaysWhatItIs(t *testing.T) {
	class := Classes()[0]
	config, _ := connect.NewConfig(class.Settings, nil)
	c, err := class.New(connect.Use{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	sent := connect.Data{Value: connect.Map{{Key: "schema"}, {Key: "payload"}}}
	data, _ := c.Encode(t.Context(), "t", sent)
	if read, err := c.Decode(t.Context(), "t", data, nil); err != nil || !reflect.DeepEqual(read, sent) {
		t.Errorf("%s is read as %v, %v", data, read, err)
	}
}
