package tlsconfig

import (
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// rdn is a relative distinguished name: mostly one attribute.
type rdn []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// rdnSET is an rdn. Package asn1 expects a SET where the name of a type ends with SET.
type rdnSET rdn

// attributes are those that RFC 2253 has names for.
var attributes = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// DistinguishedName returns a certificate's subject (RawSubject) as Java's X500Principal.getName
// does, which Kafka's principals and ACLs have: "CN=alice,O=Acme".
func DistinguishedName(subject []byte) (string, error) {
	var names []rdnSET
	if rest, err := asn1.Unmarshal(subject, &names); err != nil || len(rest) > 0 {
		return "", errors.New("the certificate's subject is malformed")
	}
	var b strings.Builder
	for i := len(names) - 1; i >= 0; i-- {
		for j, a := range names[i] {
			if j > 0 {
				b.WriteByte('+')
			}
			writeAttribute(&b, a.Type.String(), a.Value)
		}
		if i > 0 {
			b.WriteByte(',')
		}
	}
	return b.String(), nil
}

func writeAttribute(b *strings.Builder, id string, value asn1.RawValue) {
	name, known := attributes[id]
	if !known {
		b.WriteString(id + "=#" + hex.EncodeToString(value.FullBytes))
		return
	}
	b.WriteString(name + "=")
	text := string(value.Bytes)
	inner := strings.TrimRight(strings.TrimLeft(text, " "), " ")
	before := len(text) - len(strings.TrimLeft(text, " "))
	b.WriteString(strings.Repeat(`\ `, before))
	for _, r := range inner {
		switch {
		case r == 0:
			b.WriteString(`\00`)
		case strings.ContainsRune(`,=+<>#;"\`, r):
			b.WriteByte('\\')
			b.WriteRune(r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteString(strings.Repeat(`\ `, len(text)-before-len(inner)))
}

// PrincipalRules are the value of ssl.principal.mapping.rules. Without rules, the name stays as it
// is.
type PrincipalRules []principalRule

type principalRule struct {
	pattern     *regexp.Regexp // nil: the rule DEFAULT
	replacement string
	convert     func(string) string
}

// ruleText matches RULE:pattern/replacement/[LU], where a backslash escapes a slash.
var ruleText = regexp.MustCompile(`^(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,\s*|$)`)

// replacementPart matches what is special in a replacement of Java: an escaped character, or a
// reference to a group.
var replacementPart = regexp.MustCompile(`\\.|\$(?:\d+|\{\w+\})?`)

// convertReplacement turns a replacement of Java into one of package regexp.
func convertReplacement(java string, pattern *regexp.Regexp) (converted string, err error) {
	converted = replacementPart.ReplaceAllStringFunc(java, func(part string) string {
		kind, rest := part[0], part[1:]
		switch {
		case kind == '\\':
			return strings.ReplaceAll(rest, "$", "$$")
		case rest == "" || rest[0] == '{' && pattern.SubexpIndex(strings.Trim(rest, "{}")) < 0:
			err = fmt.Errorf(`%s names no group of the pattern: write a dollar sign as \$`, part)
			return ""
		case rest[0] == '{':
			return part
		}
		// The reference has as many digits as make a group. Kafka keeps one to no group as a text.
		for digits := len(rest); digits > 0; digits-- {
			if group, err := strconv.Atoi(rest[:digits]); err == nil && group <= pattern.NumSubexp() {
				return fmt.Sprintf("${%d}%s", group, rest[digits:])
			}
		}
		return "$" + part
	})
	return converted, err
}

// ParsePrincipalRules parses ssl.principal.mapping.rules.
func ParsePrincipalRules(text string) (rules PrincipalRules, err error) {
	rest := strings.TrimSpace(text)
	for rest != "" {
		m := ruleText.FindStringSubmatch(rest)
		if m == nil {
			return nil, fmt.Errorf("%q is not like RULE:pattern/replacement/ or DEFAULT", rest)
		}
		rest = rest[len(m[0]):]
		rule := principalRule{convert: map[string]func(string) string{"L": strings.ToLower, "U": strings.ToUpper}[m[4]]}
		if m[1] == "" {
			rule.pattern, err = regexp.Compile("^(?:" + m[2] + ")$")
			if err == nil {
				rule.replacement, err = convertReplacement(m[3], rule.pattern)
			}
			if err != nil {
				return nil, fmt.Errorf("RULE:%s: %w", m[2], err)
			}
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// User returns the name of a principal for a distinguished name, by the first rule that matches.
func (p PrincipalRules) User(name string) (string, error) {
	if len(p) == 0 {
		return name, nil
	}
	for _, r := range p {
		if r.pattern == nil {
			return name, nil
		}
		if !r.pattern.MatchString(name) {
			continue
		}
		user := r.pattern.ReplaceAllString(name, r.replacement)
		if r.convert != nil {
			user = r.convert(user)
		}
		return user, nil
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches %s", name)
}
