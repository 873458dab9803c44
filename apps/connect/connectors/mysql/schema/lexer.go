package schema

import (
	"strconv"
	"strings"
)

type tokenKind uint8

const (
	tokenEnd tokenKind = iota
	// tokenWord is a keyword, or a name without quotes.
	tokenWord
	tokenName
	tokenString
	tokenNumber
	tokenHex
	tokenBits
	tokenSymbol
)

// token has its text without quotes, escapes or a prefix such as 0x.
type token struct {
	kind tokenKind
	text string
	// start is its position in the statement.
	start int
}

// lexer reads one token at a time, so a long statement costs no memory. A copy is a bookmark.
type lexer struct {
	*session
	input string
	at    int
	// isInVersioned is set within a comment that the server executes.
	isInVersioned bool
	// nameEnd is the position after the last name. A dot there begins no number.
	nameEnd int
}

func (l *lexer) scan() token {
	l.skipSpace()
	start := l.at
	kind, text := l.scanText()
	if kind == tokenWord || kind == tokenName {
		l.nameEnd = l.at
	}
	return token{kind, text, start}
}

func (l *lexer) scanText() (tokenKind, string) {
	rest := l.input[l.at:]
	if rest == "" {
		return tokenEnd, ""
	}
	c := rest[0]
	switch {
	case c == '`', c == '"' && l.has(modeANSIQuotes):
		return tokenName, l.scanQuoted(false)
	case c == '\'', c == '"':
		return tokenString, l.scanQuoted(!l.has(modeNoBackslashEscapes))
	}
	if i := strings.IndexByte("xXbBnN", c); i >= 0 && strings.HasPrefix(rest[1:], "'") {
		l.at++
		return [...]tokenKind{tokenHex, tokenBits, tokenString}[i/2], l.scanQuoted(!l.has(modeNoBackslashEscapes))
	}
	word := rest[:span(rest, isNameByte)]
	isQualified := l.nameEnd > 0 && l.at <= l.nameEnd+1 && l.input[l.nameEnd] == '.'
	if n := numberLength(rest); n > 0 && n >= len(word) && !isQualified {
		l.at += n
		return tokenNumber, rest[:n]
	}
	l.at += max(len(word), 1)
	switch {
	case word == "":
		return tokenSymbol, rest[:1]
	case len(word) <= 2 || isQualified:
	case word[:2] == "0x" && strings.Trim(word[2:], "0123456789abcdefABCDEF") == "":
		return tokenHex, word[2:]
	case word[:2] == "0b" && strings.Trim(word[2:], "01") == "":
		return tokenBits, word[2:]
	}
	return tokenWord, word
}

func (l *lexer) scanQuoted(hasEscapes bool) string {
	quote := l.input[l.at]
	var text strings.Builder
	for l.at++; l.at < len(l.input); {
		c := l.input[l.at]
		l.at++
		hasNext := l.at < len(l.input)
		switch {
		case c == quote && hasNext && l.input[l.at] == quote:
			l.at++
		case c == quote:
			return text.String()
		case c == '\\' && hasEscapes && hasNext:
			c = l.input[l.at]
			l.at++
			if i := strings.IndexByte("0bnrtZ", c); i >= 0 {
				c = "\x00\b\n\r\t\x1a"[i]
			} else if c == '%' || c == '_' {
				text.WriteByte('\\')
			}
		}
		text.WriteByte(c)
	}
	return text.String()
}

func (l *lexer) skipSpace() {
	for l.at < len(l.input) {
		rest := l.input[l.at:]
		switch {
		case rest[0] <= ' ':
			l.at++
		case rest[0] == '#', strings.HasPrefix(rest, "--") && (len(rest) == 2 || rest[2] <= ' '):
			l.skipPast("\n")
		case l.isInVersioned && strings.HasPrefix(rest, "*/"):
			l.isInVersioned = false
			l.at += 2
		case strings.HasPrefix(rest, "/*"):
			l.at += 2
			if !l.enterVersioned() {
				l.skipPast("*/")
			}
		default:
			return
		}
	}
}

func (l *lexer) skipPast(end string) {
	_, after, _ := strings.Cut(l.input[l.at:], end)
	l.at = len(l.input) - len(after)
}

// enterVersioned passes the beginning of a comment such as /*!80023 if the server executes it.
func (l *lexer) enterVersioned() bool {
	rest, isForMariaDB := strings.CutPrefix(l.input[l.at:], "M")
	rest, isVersioned := strings.CutPrefix(rest, "!")
	if !isVersioned || (isForMariaDB && !l.IsMariaDB) {
		return false
	}
	if digits := min(span(rest, isDigit), 6); digits >= 5 {
		version, _ := strconv.Atoi(rest[:digits])
		isForMySQL := !isForMariaDB && version >= 50700 && version < 100000
		if version > l.Version || (isForMySQL && l.IsMariaDB) {
			return false
		}
		rest = rest[digits:]
	}
	l.at = len(l.input) - len(rest)
	l.isInVersioned = true
	return true
}

// numberLength returns the length of the unsigned number with which a text begins, or 0.
func numberLength(text string) int {
	n := span(text, isDigit)
	if strings.HasPrefix(text[n:], ".") {
		n += 1 + span(text[n+1:], isDigit)
	}
	if n == 0 || text[:n] == "." {
		return 0
	}
	if len(text) > n+1 && text[n]|0x20 == 'e' {
		exponent := n + 1
		if text[exponent] == '+' || text[exponent] == '-' {
			exponent++
		}
		if digits := span(text[exponent:], isDigit); digits > 0 {
			return exponent + digits
		}
	}
	return n
}

func span(text string, fits func(byte) bool) (n int) {
	for n < len(text) && fits(text[n]) {
		n++
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isNameByte(c byte) bool {
	return isDigit(c) || ('a' <= c|0x20 && c|0x20 <= 'z') || c == '_' || c == '$' || c >= 0x80
}
