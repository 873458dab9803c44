package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	// itemsMax bounds the columns, indexes and clauses of a statement. A table has 4096 columns at
	// most.
	itemsMax = 10000
	// listMax bounds the labels of a column, and the tables of a statement.
	listMax = 65535
)

// parser reads statements that a server has accepted, so it does not validate them. It never
// recurses. After a failure it is at the end of its input. A copy is a bookmark.
type parser struct {
	lexer
	token
	err error
}

func newParser(s *session, text string) *parser {
	p := &parser{lexer: lexer{session: s, input: text}}
	p.next()
	return p
}

// next returns the current token and moves on.
func (p *parser) next() token {
	current := p.token
	p.token = p.scan()
	if p.is(";") {
		p.skipRest()
	}
	return current
}

func (p *parser) skipRest() {
	p.at = len(p.input)
	p.token = token{start: p.at}
}

// fail gives up at the current token. The error quotes no string, which could be a secret.
func (p *parser) fail() {
	switch {
	case p.err != nil:
	case p.kind == tokenWord:
		p.err = fmt.Errorf("its DDL is not understood at the word %.64s", p.text)
	default:
		p.err = fmt.Errorf("its DDL is not understood at byte %d", p.start)
	}
	p.skipRest()
}

// is reports whether the current token is one of these keywords or symbols.
func (p *parser) is(words ...string) bool {
	return (p.kind == tokenWord || p.kind == tokenSymbol) &&
		slices.ContainsFunc(words, func(w string) bool { return len(w) == len(p.text) && strings.EqualFold(w, p.text) })
}

// accept passes the first of these phrases that follows. Spaces separate the tokens of a phrase.
func (p *parser) accept(phrases ...string) bool { return p.which(phrases...) != "" }

// which is accept, but returns the phrase, or "".
func (p *parser) which(phrases ...string) string {
	for _, phrase := range phrases {
		ahead := *p
		word, rest, _ := strings.Cut(phrase, " ")
		for word != "" && ahead.is(word) {
			ahead.next()
			word, rest, _ = strings.Cut(rest, " ")
		}
		if word == "" {
			*p = ahead
			return phrase
		}
	}
	return ""
}

// sees is accept, but stays in place.
func (p *parser) sees(phrases ...string) bool {
	ahead := *p
	return ahead.accept(phrases...)
}

// seesLater reports whether the rest of the input has any of these phrases.
func (p *parser) seesLater(phrases ...string) bool {
	for ahead := *p; ahead.kind != tokenEnd; ahead.next() {
		if ahead.sees(phrases...) {
			return true
		}
	}
	return false
}

func (p *parser) expect(phrases ...string) {
	if !p.accept(phrases...) {
		p.fail()
	}
}

func (p *parser) isName() bool { return p.kind == tokenWord || p.kind == tokenName }

// name also takes a string, as the names of character sets can be.
func (p *parser) name() string {
	if !p.isName() && p.kind != tokenString {
		p.fail()
	}
	return strings.Clone(p.next().text)
}

func (p *parser) tableName() Name {
	p.accept(".")
	name := Name{p.database, p.name()}
	if !p.accept(". *") && p.accept(".") {
		name = Name{name.Table, p.name()}
	}
	return p.stored(name)
}

// columnName drops the table that MariaDB allows before it.
func (p *parser) columnName() string {
	name := p.name()
	for p.accept(".") {
		name = p.name()
	}
	return name
}

func (p *parser) size() *int {
	whole, _, _ := strings.Cut(p.text, ".")
	n, err := strconv.ParseUint(whole, 10, 32)
	if err != nil {
		p.fail()
	}
	p.next()
	return new(int(min(n, 1<<31-1)))
}

// list calls read for each item between commas.
func (p *parser) list(most int, read func()) {
	for range most {
		read()
		if !p.accept(",") {
			return
		}
	}
	p.fail()
}

// skip passes a token, or parentheses with all that they enclose.
func (p *parser) skip() {
	for depth := 0; p.kind != tokenEnd; {
		if p.is("(") {
			depth++
		} else if p.is(")") {
			depth--
		}
		p.next()
		if depth <= 0 {
			return
		}
	}
}

// skipTo stops at one of these words outside of parentheses.
func (p *parser) skipTo(words ...string) {
	for p.kind != tokenEnd && !p.is(words...) {
		p.skip()
	}
}

func (p *parser) skipItem() { p.skipTo(",", ")") }

func (p *parser) isAtItemEnd() bool { return p.kind == tokenEnd || p.is(",", ")") }

// skipValue passes the value of an option.
func (p *parser) skipValue() {
	p.accept("=")
	p.skip()
}

// skipAssignment passes NAME=VALUE, which is how MariaDB's engines get options of their own.
func (p *parser) skipAssignment() {
	ahead := *p
	ahead.next()
	if !p.isName() || !ahead.is("=") {
		p.fail()
	}
	p.next()
	p.skipValue()
}

// skipWait passes MariaDB's limit for locks.
func (p *parser) skipWait() {
	if p.which("WAIT", "NOWAIT") == "WAIT" {
		p.next()
	}
}
