// Package claim reads the claims of a JWT. Brokers and the console share it, so that a path and a
// group's name mean the same to both.
package claim

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
)

// Limits of the groups in a token.
const (
	GroupsMax     = 500
	GroupBytesMax = 256
)

// Set has the claims of one token, as encoding/json decodes them.
type Set map[string]any

// Unverified returns what a token claims, or nothing if it is no JWT. Anybody can have written
// these claims, so no right may depend on them.
func Unverified(token string) (s Set) {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if err != nil || json.Unmarshal(payload, &s) != nil {
		return nil
	}
	return s
}

// Seconds returns a time such as exp in seconds since 1970, or 0.
func (s Set) Seconds(name string) float64 {
	seconds, _ := s[name].(float64)
	return seconds
}

// Find returns a claim by its name, which may contain dots, or by a path like realm_access.roles.
func (s Set) Find(name string) any {
	if value := s[name]; value != nil {
		return value
	}
	for i := range name {
		if inner, isObject := s[name[:i]].(map[string]any); isObject && name[i] == '.' {
			return Set(inner).Find(name[i+1:])
		}
	}
	return nil
}

// CheckName refuses a name in the syntax of JSONPath. Find would find nothing by it, and a token
// without the claim gets every deny for a group, and no allow.
func CheckName(name string) error {
	if strings.HasPrefix(name, "$.") || strings.HasPrefix(name, "@.") || strings.Contains(name, "[") {
		return fmt.Errorf("%s is a JSONPath: write the claim's name, or a path such as realm_access.roles", name)
	}
	return nil
}

// IsTrue also accepts text, which Cognito and Entra ID send for some booleans.
func IsTrue(claim any) bool { return claim == true || claim == "true" || claim == "1" || claim == 1.0 }

// OmitsGroups reports whether the issuer has left out a claim with groups, as Entra ID does if
// there are too many.
func (s Set) OmitsGroups(name string) bool {
	return s.Find("_claim_names."+name) != nil || (name == "groups" && IsTrue(s["hasgroups"]))
}

// Names returns the texts of a claim, and whether it has nothing else. Some providers send a single
// group without a list.
func Names(claim any) (names []string, isWhole bool) {
	list, isList := claim.([]any)
	if !isList && claim != nil {
		list = []any{claim}
	}
	isWhole = true
	for _, item := range list {
		name, isText := item.(string)
		isWhole = isWhole && isText
		if name != "" {
			names = append(names, name)
		}
	}
	return names, isWhole
}

// ShortName returns the other name by which rules know a group. Keycloak puts a slash before it.
func ShortName(group string) string { return strings.TrimPrefix(group, "/") }

// GroupsError is the reason why the groups of a token are not known.
type GroupsError string

// Error implements error.
func (e GroupsError) Error() string { return string(e) }

// Groups returns all groups in a claim, or a GroupsError. It never returns a part of them, since a
// deny may be for the missing one. A token without the claim gives no error.
func (s Set) Groups(name string) ([]string, error) {
	refuse := func(format string, values ...any) ([]string, error) {
		return nil, GroupsError(fmt.Sprintf("the token's claim %s ", name) + fmt.Sprintf(format, values...))
	}
	value := s.Find(name)
	groups, isWhole := Names(value)
	switch {
	case s.OmitsGroups(name):
		return refuse("is left out, since the user is in too many groups: " +
			"have the provider send only the groups assigned to the application, or use app roles")
	case !isWhole:
		return refuse("is neither a text nor a list of texts")
	case isJoined(value):
		return refuse("has several groups in one text: have the provider send a list")
	case len(groups) > GroupsMax:
		return refuse("has %d groups, and the limit is %d: have the provider send fewer", len(groups), GroupsMax)
	}
	for _, group := range groups {
		if len(group) > GroupBytesMax {
			return refuse("has a group of %d bytes, and the limit is %d", len(group), GroupBytesMax)
		}
	}
	return groups, nil
}

// isJoined reports whether a claim is a list that was written as one text, in JSON or with commas.
// A distinguished name has commas of its own. Blanks prove nothing, since names have them too.
func isJoined(claim any) bool {
	text, _ := claim.(string)
	return strings.HasPrefix(text, `["`) || (strings.Contains(text, ",") && !strings.Contains(text, "="))
}
