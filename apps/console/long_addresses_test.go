package console

import (
	"strconv"
	"strings"
	"testing"
)

func TestALoginKeepsALongAddressOrAtLeastItsPage(t *testing.T) {
	address := portalAddress("/records?filter=" + strings.Repeat("a", 5000))
	short := shortAddress(address)
	if len(address) < 5000 || short != "/records" {
		t.Fatalf("%.50s is shortened to %.50s", address, short)
	}
	var long longAddresses
	long.keep("own", address)
	if long.complete("own", short) != address || long.complete("other", short) != short ||
		long.complete("own", "") != "" {
		t.Error("the address is not returned to its own attempt alone")
	}
	for i := range longAddressesMax {
		long.keep(strconv.Itoa(i), address)
	}
	if got := long.complete("own", short); got != short {
		t.Errorf("after a flood of attempts: %.50s", got)
	}
}
