package tlsconfig

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const emailID = "1.2.840.113549.1.9.1"

var (
	// namePart matches the text up to a comma that is not escaped.
	namePart  = regexp.MustCompile(`(?:\\.|[^,\\])+`)
	numericID = regexp.MustCompile(`^\d+(\.\d+)+$`)
)

// ParseName reads a certificate's subject as people type it or openssl prints it. It returns the
// parts as DistinguishedName has them. isName is false for any other text.
func ParseName(typed string) (parts []string, isName bool) {
	given := namePart.FindAllString(typed, -1)
	rest, hasSlashes := strings.CutPrefix(typed, "/")
	if hasSlashes {
		given = strings.Split(strings.ReplaceAll(rest, ",", `\,`), "/")
	}
	for _, part := range given {
		key, value, hasValue := strings.Cut(part, "=")
		key = strings.ToUpper(strings.TrimSpace(key))
		value = strings.TrimLeft(value, " ")
		if !strings.HasSuffix(value, `\ `) {
			value = strings.TrimRight(value, " ")
		}
		switch {
		case !hasValue:
			return nil, false
		case key == "EMAILADDRESS" && len(value) < 128: // an IA5String with a length of one byte
			parts = append(parts, fmt.Sprintf("%s=#16%02x%x", emailID, len(value), value))
		case slices.Contains(slices.Collect(maps.Values(attributes)), key) || numericID.MatchString(key):
			parts = append(parts, key+"="+value)
		default:
			return nil, false
		}
	}
	// openssl's own forms begin with the last part. An order without another slip may be true.
	if hasSlashes || (strings.Join(parts, ",") != typed && len(parts) > 0 && strings.HasPrefix(parts[0], "C=")) {
		slices.Reverse(parts)
	}
	return parts, len(parts) > 0
}
