package schema

import (
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
)

// Write is a kind of change to a table's rows. The JSON is a stored format.
type Write struct {
	Table Name `json:"table"`
	// Column is the updated column. It is empty for a delete.
	Column string `json:"column,omitempty"`
}

// Cascade is a write to a parent, and the write that a foreign key then makes to its child.
type Cascade struct{ Cause, Effect Write }

// ReadCascades returns the cascades into a table. MariaDB hides the rules in information_schema
// from a user who has only SELECT, so they come from the table's DDL.
func (s *Server) ReadCascades(q Query, child Name) (all []Cascade, err error) {
	rows, err := q("SHOW CREATE TABLE " + mysql.Quote(child.Database, child.Table))
	if err != nil {
		return nil, err
	}
	session := s.newSession(child.Database)
	session.mode = modeANSIQuotes // the server puts strings in single quotes
	p := newParser(session, append(rows, nil)[0].Text(1))
	for p.kind != tokenEnd {
		if p.accept("FOREIGN KEY") {
			all = append(all, p.foreignKey(child)...)
		} else {
			p.next()
		}
	}
	return all, p.err
}

func (p *parser) foreignKey(child Name) (all []Cascade) {
	columns := p.keyParts()
	p.expect("REFERENCES")
	parent := p.tableName()
	referenced := p.keyParts()
	updateAfter := func(cause Write) {
		for _, column := range columns {
			all = append(all, Cascade{cause, Write{child, column}})
		}
	}
	for !p.isAtItemEnd() {
		switch {
		case p.accept("ON DELETE CASCADE"):
			all = append(all, Cascade{Write{Table: parent}, Write{Table: child}})
		case p.accept("ON DELETE SET"):
			updateAfter(Write{Table: parent})
		case p.accept("ON UPDATE CASCADE", "ON UPDATE SET"):
			for _, column := range referenced {
				updateAfter(Write{parent, column})
			}
		default:
			p.next()
		}
	}
	return all
}

// MayAddCascade reports whether DDL has a foreign key that changes rows.
func (s *Statement) MayAddCascade() bool {
	return s.hasPhrase("ON DELETE CASCADE", "ON DELETE SET", "ON UPDATE CASCADE", "ON UPDATE SET")
}
