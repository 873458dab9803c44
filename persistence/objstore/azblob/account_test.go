package azblob

import "testing"

func TestEndpointsOfRoutesBelongToTheirAccount(t *testing.T) {
	for label, isOwn := range map[string]bool{
		"shop": true, "shop-secondary": true, "shop-internetrouting": true, "shop-microsoftrouting-secondary": true,
		"shops": false, "other-internetrouting": false,
	} {
		for _, name := range []string{"shop", ""} {
			a := account{name: name, endpoint: "https://" + label + ".blob.core.windows.net/"}
			if _, err := a.locate(); (err == nil && a.name == "shop") != isOwn {
				t.Errorf("%s with the name %q is the account %s: %v", label, name, a.name, err)
			}
		}
	}
}
