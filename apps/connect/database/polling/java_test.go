package polling

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestTakeoverListsTheStopAtMicroseconds(t *testing.T) {
	for _, isChosen := range []bool{false, true} {
		values := map[string]string{"connection.url": "jdbc:postgresql://localhost/shop", "mode": "bulk"}
		if isChosen {
			values["timestamp.granularity"] = "connect_logical"
		}
		c, err := connect.NewConfig(settings(), values)
		if err != nil {
			t.Fatal(err)
		}
		all := differences(c)
		if slices.ContainsFunc(all, func(d string) bool { return strings.Contains(d, "microseconds") }) == isChosen {
			t.Errorf("%v: got %q", values, all)
		}
	}
}
