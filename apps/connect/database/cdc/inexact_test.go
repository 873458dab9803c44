package cdc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestInexactStopsUnlessAccepted(t *testing.T) {
	for _, c := range []struct{ field, header, exact, cause string }{
		{`null`, After + "v", "NaN", "NaN or an infinity becomes null"},
		{`["a","b"]`, After + "v", "{{a},{b}}", "an array loses its dimensions"},
		{`0`, After + "v", "0000-00-00", approximated},
		{`null`, unchangedHeader + "v", Unavailable, "an unchanged long value"},
		{`"` + Unavailable + `"`, nameHeader, "shop", "an unchanged long value"},
		{`"` + Unavailable + `"`, After + "v", Unavailable, ""},
		{`"1.5"`, After + "v", "1.500", ""},
		{`{"scale":1,"value":"Dw=="}`, After + "v", "1.500", ""},
		{`{"scale":1,"value":"Dw=="}`, After + "v", "1.501", approximated},
		{`null`, After + "absent", "NaN", ""},
		{`1`, unitHeader + "v", DateName, ""},
	} {
		value, _ := convert.ParseJSON([]byte(`{"v":` + c.field + `}`))
		r := &connect.Record{From: connect.Partition{Topic: "t"}, Value: connect.Data{Value: value},
			Headers: []connect.Header{{Key: c.header, Value: []byte(c.exact)}}}
		for accepted, cause := range map[string]string{"": c.cause, "t.other": c.cause, "t.v": "", "t": ""} {
			config, _ := connect.NewConfig([]connect.Setting{{Name: connect.AcceptLossSetting}},
				map[string]string{connect.AcceptLossSetting: accepted})
			losses, _ := connect.NewLosses(config)
			err := CheckColumns(&connect.Task{Losses: losses}, r, func(string) bool { return false })
			if (err == nil) != (cause == "") || (err != nil && !strings.Contains(fmt.Sprint(err), "t.v: "+cause)) {
				t.Errorf("%v with accept.loss=%s: got %v", c, accepted, err)
			}
		}
	}
}
