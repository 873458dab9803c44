//go:build integration

package console

import (
	"net/http"
	"testing"
)

func TestALoginLeadsToTheSharedAddress(t *testing.T) {
	t.Parallel()
	n := startSecured(t)
	n.addUser(t, "ann")
	tab := n.open(t)
	if status := tab.Visit("?nodes.filter=a%26b"); status != http.StatusUnauthorized {
		t.Errorf("a page without a login has the status %d", status)
	}
	tab.Fill("user", "ann", "password", "hunter2")
	tab.Follow("Log in")
	tab.Expect("The user or the password is wrong.")
	tab.ExpectNot("hunter2")
	tab.Audit("login")
	tab.Fill("user", " ann ", "password", passwordOf("ann"))
	tab.Follow("Log in")
	var address string
	tab.Call(&address, `() => location.pathname + location.search + document.cookie`)
	if address != "/?nodes.filter=a%26b" {
		t.Errorf("the login leads to %s", address)
	}
	if status := tab.Follow("Log out"); status != http.StatusUnauthorized {
		t.Errorf("the status after the logout is %d", status)
	}
	n.openAs(t, administrator).Expect("Log out")
}
