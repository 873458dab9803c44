package protocol

import (
	"errors"
	"fmt"
	"strings"
)

// LooksLikeGroup reports whether a user's name could be taken for a group's principal.
func LooksLikeGroup(name string) bool { return strings.HasPrefix(strings.ToLower(name), "group:") }

// CheckNewUser refuses a name that the rules for a user would miss, since it reads as a principal.
func CheckNewUser(name string) error {
	switch {
	case strings.HasPrefix(name, "User:"):
		return fmt.Errorf("its principal would be User:%s: leave out User: before the name", name)
	case LooksLikeGroup(name):
		return errors.New("groups come from the identity provider, and have no passwords: choose another name")
	case name == "*":
		return errors.New("* stands for everybody in rules: choose another name")
	}
	return nil
}
