package security

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/internal/format/saslprep"
)

// PasswordBytesMax is the size of the longest password, in bytes.
const PasswordBytesMax = 1 << 10

// CheckTyped refuses a user's name or password that cannot be typed everywhere.
func CheckTyped(what, text string) error {
	_, ok := saslprep.Normalize(text)
	switch {
	case text == "":
		return fmt.Errorf("the %s is empty", what)
	case !ok:
		return fmt.Errorf("the %s has a character that cannot be typed everywhere, such as a tab: leave it out", what)
	case len(text) > PasswordBytesMax:
		return fmt.Errorf("the %s has %d bytes: use at most %d", what, len(text), PasswordBytesMax)
	}
	return nil
}

// CheckNewPassword refuses a password with which some clients could not log in. Java and librdkafka
// hash a password as it is, and others hash its normal form, so the two must be the same.
func CheckNewPassword(password string) error {
	normal, _ := saslprep.Normalize(password)
	if err := CheckTyped("password", password); err != nil || normal == password {
		return err
	}
	if strings.ContainsFunc(password, func(r rune) bool { return r != ' ' && unicode.IsSpace(r) }) {
		return errors.New("the password has a special blank, such as a no-break space, which clients treat differently: use an ordinary blank")
	}
	return errors.New("the password has an accent apart from its letter, which clients treat differently: type it again, or save it as NFC")
}
