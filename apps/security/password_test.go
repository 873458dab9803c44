package security

import (
	"fmt"
	"strings"
	"testing"
)

// TestNewPasswordsWorkWithAllClients checks that a password is refused if its normal form is
// another, and that the message names the cause and not the password.
func TestNewPasswordsWorkWithAllClients(t *testing.T) {
	for password, want := range map[string]string{
		"hunter p\u00e4ss": "<nil>", "hunter\u00a0pass": "no-break space", "hunter pa\u0308ss": "accent", "hunter\tpass": "tab",
	} {
		if got := fmt.Sprint(CheckNewPassword(password)); !strings.Contains(got, want) || strings.Contains(got, "hunter") {
			t.Errorf("%q: got %s, want %s", password, got, want)
		}
	}
}
