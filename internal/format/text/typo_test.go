package text

import (
	"strings"
	"testing"
)

func TestMisspelt(t *testing.T) {
	known := strings.Fields("orders billing-service shop.events-eu topic-a testA log v1-10")
	for name, want := range map[string]string{
		"ordres": "orders", "order": "orders", "Orders": "orders", "orderss": "orders", "orders ": "orders",
		"biling-service": "billing-service", "billing_service": "billing-service", "billingService": "billing-service",
		"shop.evemts-eu": "shop.events-eu",
		"orders":         "", "orders2": "", "orders-2": "", "orders-v2": "", "shop.events-us": "", "topic-b": "",
		"testB": "", "lag": "", "v11-0": "", "v110": "", "biling-servce": "", "": "",
	} {
		if got := Misspelt(name, known); got != want {
			t.Errorf("%q is taken for %q, want %q", name, got, want)
		}
	}
}
