package schema

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
)

// literal is a default as DDL has it. The zero value is NULL.
type literal struct {
	token
	// computed is DefaultNow or DefaultExpression if there is no token.
	computed DefaultKind
	// keyword is TRUE or FALSE as it was written, or empty.
	keyword string
}

func textLiteral(text string) literal { return literal{token: token{kind: tokenString, text: text}} }

func (p *parser) defaultValue() literal {
	if !p.is("(") {
		return p.simpleValue()
	}
	inner := *p
	p.skip()
	inner.next()
	if value := inner.simpleValue(); p.IsMariaDB && inner.is(")") { // MariaDB drops the parentheses
		return value
	}
	return literal{computed: DefaultExpression}
}

func (p *parser) simpleValue() literal {
	sign := strings.TrimPrefix(p.which("-", "+"), "+")
	switch {
	case p.accept("NULL"):
		return literal{}
	case p.is("TRUE"):
		return literal{token: token{kind: tokenNumber, text: "1"}, keyword: p.name()}
	case p.is("FALSE"):
		return literal{token: token{kind: tokenNumber, text: "0"}, keyword: p.name()}
	case p.isName():
		value := literal{computed: DefaultExpression}
		if p.is("CURRENT_TIMESTAMP", "NOW", "LOCALTIME", "LOCALTIMESTAMP") {
			value.computed = DefaultNow
		}
		p.accept("NEXT VALUE FOR", "PREVIOUS VALUE FOR")
		p.columnName()
		if p.kind == tokenString || p.kind == tokenHex || p.kind == tokenBits { // after DATE or _utf8mb4
			break
		}
		if p.is("(") {
			p.skip()
		}
		return value
	case p.kind == tokenSymbol:
		p.fail()
	}
	value := literal{token: p.next()}
	parts := []string{sign, value.text}
	for p.kind == tokenString && len(parts) < listMax {
		parts = append(parts, p.next().text)
	}
	value.text = strings.Join(parts, "")
	return value
}

// bytes returns the value as a string of the server.
func (l literal) bytes() string {
	switch l.kind {
	case tokenHex:
		decoded, _ := hex.DecodeString(strings.Repeat("0", len(l.text)%2) + l.text)
		return string(decoded)
	case tokenBits:
		decoded := make([]byte, (len(l.text)+7)/8)
		for i := range len(l.text) {
			decoded[len(decoded)-1-i/8] |= l.text[len(l.text)-1-i] & 1 << (i % 8)
		}
		return string(decoded)
	}
	return l.text
}

// of returns the default that a column gets, as the catalog would spell it. A value that only the
// server can work out counts as an expression.
func (l literal) of(c *Column) *Default {
	switch {
	case l.computed != "":
		return &Default{Kind: l.computed}
	case l.kind == tokenEnd:
		return nil
	}
	text, isKnown := l.bytes(), true
	switch c.Type {
	case "binary":
		text = strings.TrimRight(text, "\x00")
	case "char":
		text = strings.TrimRight(text, " ")
	case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "float", "double", "bit", "year":
		text, isKnown = l.number(c)
	case "date", "datetime", "timestamp", "time":
		text, isKnown = canonicalTime(c, strings.TrimSpace(text))
	case "enum", "set":
		text, isKnown = canonicalLabels(c, strings.TrimRight(text, " "))
	}
	switch {
	case !isKnown:
		return &Default{Kind: DefaultExpression}
	case c.isBinary():
		return &Default{Kind: DefaultBytes, Text: hex.EncodeToString([]byte(text))}
	}
	value := &Default{Text: strings.ToValidUTF8(text, "?")}
	if given := cmp.Or(l.keyword, l.text); given != text && l.kind != tokenHex && l.kind != tokenBits {
		value.Spelling = given
	}
	return value
}

func (l literal) number(c *Column) (text string, isKnown bool) {
	text = strings.TrimSpace(l.text)
	_, exponent, _ := strings.Cut(strings.ToLower(text), "e")
	switch {
	case len(l.text) > 400:
		return "", false
	case l.kind == tokenHex, l.kind == tokenBits, l.kind == tokenString && c.Type == "bit":
		text = new(big.Int).SetBytes([]byte(l.bytes())).String()
	case len(exponent) > 4 || strings.Trim(text, "0123456789+-.eE") != "":
		return "", false
	}
	n, isNumber := new(big.Rat).SetString(text)
	if !isNumber {
		return "", false
	}
	approximate, _ := n.Float64()
	switch {
	case c.Type == "year" && n.Sign() == 0 && (l.kind != tokenString || len(text) == 4):
		return "0000", true
	case c.Type == "year" && approximate < 100:
		return strconv.Itoa(1970 + (int(approximate)+30)%100), true
	case c.Length == 0 && (c.Type == "float" || c.Type == "double"):
		return strconv.FormatFloat(approximate, 'f', -1, 64), true
	}
	return n.FloatString(min(c.Scale, 38)), true
}

func canonicalTime(c *Column, text string) (canonical string, isKnown bool) {
	text, fraction, _ := strings.Cut(text, ".")
	digits := min(c.Length, 6)
	if span(fraction, isDigit) < len(fraction) || len(strings.TrimRight(fraction, "0")) > digits {
		return "", false // MySQL rounds, and MariaDB cuts
	}
	fraction = strings.TrimSuffix("."+(fraction + "000000")[:digits], ".")
	layout, zero := time.DateTime, "0000-00-00 00:00:00"
	isZero := strings.Trim(text, "0-: ") == ""
	switch c.Type {
	case "date":
		layout = time.DateOnly
	case "time":
		var hours, minutes, seconds uint
		unsigned := strings.TrimPrefix(text, "-")
		n, _ := fmt.Sscanf(unsigned, "%d:%d:%d", &hours, &minutes, &seconds)
		sign := text[:len(text)-len(unsigned)]
		return fmt.Sprintf("%s%02d:%02d:%02d%s", sign, hours, minutes, seconds, fraction), n >= 2 || isZero
	}
	if isZero {
		return zero[:len(layout)] + fraction, true
	}
	text = strings.ReplaceAll(strings.Replace(text, "T", " ", 1), "/", "-")
	for _, given := range []string{"2006-1-2 15:4:5", "2006-1-2 15:4", "2006-1-2", "20060102150405", "20060102"} {
		if t, err := time.Parse(given, text); err == nil {
			return t.Format(layout) + fraction, true
		}
	}
	return "", false
}

func canonicalLabels(c *Column, text string) (canonical string, isKnown bool) {
	if text == "" || slices.Contains(c.Labels, text) {
		return text, true
	}
	given := []string{text}
	if c.Type == "set" {
		given = strings.SplitN(text, ",", 64)
	}
	chosen := slices.DeleteFunc(slices.Clone(c.Labels), func(label string) bool { return !hasFold(given, label) })
	return strings.Join(chosen, ","), len(chosen) == len(given)
}

func hasFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// setDefault returns ALTER COLUMN's change. MariaDB drops ON UPDATE with the old default.
func (s *Server) setDefault(value literal) func(*Column) {
	return func(c *Column) {
		c.Default = value.of(c)
		c.IsSetOnUpdate = c.IsSetOnUpdate && !s.IsMariaDB
	}
}
