package auth

import (
	"slices"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/internal/format/claim"
)

// nameClaims have a person's readable names, the best first.
var nameClaims = []string{"preferred_username", "username", "email", "upn"}

// serviceAccountPrefix precedes the ID of a client in the name that Keycloak gives its tokens.
const serviceAccountPrefix = "service-account-"

// nameBytesMax is the longest readable name, and the longest user who can have one.
const nameBytesMax = 256

// ReadableNames returns the names besides user in a token that has been verified.
func ReadableNames(token, user string) (names []string) {
	claims := claim.Unverified(token)
	for _, key := range nameClaims {
		name, _ := claims[key].(string)
		isUsable := name != "" && max(len(name), len(user)) <= nameBytesMax &&
			!strings.ContainsFunc(name, unicode.IsControl)
		if isUsable && name != user && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if name, _ := claims["preferred_username"].(string); slices.Contains(names, name) {
		if client, isService := strings.CutPrefix(name, serviceAccountPrefix); isService && client != "" {
			names = append(names, client)
		}
	}
	return names
}

// ReadableNames returns the names in the message with which the client has just logged in.
func (a *Authenticator) ReadableNames(message []byte) []string {
	if a.userMechanism != oauthBearer {
		return nil
	}
	_, token, _ := parseBearer(message) // Step has accepted it
	return ReadableNames(token, a.user)
}
