// Package saslprep returns the normal form of names and passwords, for the commands that store them
// and the client that logs in with them. It follows RFC 8265, the successor of SASLprep.
package saslprep

import "golang.org/x/text/secure/precis"

// Normalize returns the one form of a text, however it was typed. A text without one, such as an
// empty text or one with a tab, is returned as it is, and ok is false.
func Normalize(text string) (normal string, ok bool) {
	normal, err := precis.OpaqueString.String(text)
	if err != nil {
		return text, false
	}
	return normal, true
}
