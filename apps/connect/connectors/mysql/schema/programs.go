package schema

import (
	"fmt"
	"strings"
)

// Programs are the triggers, views and routines that the catalog shows to the user.
type Programs struct {
	server *Server
	byUse  map[use][]program
}

// program has no text if the user may not read it.
type program struct {
	name       Name
	text, mode string
}

// use is how a statement refers to a name.
type use struct {
	name Name
	kind programKind
}

type programKind int64

const (
	// A trigger is found by the name of its table.
	trigger programKind = iota
	view
	routine
)

// ReadPrograms returns those of all databases, as they are at the end of the log.
func (s *Server) ReadPrograms(q Query) (*Programs, error) {
	all := &Programs{s, map[use][]program{}}
	for kind, query := range [...]string{
		trigger: "SELECT TRIGGER_SCHEMA, EVENT_OBJECT_TABLE, ACTION_STATEMENT, SQL_MODE FROM information_schema.TRIGGERS",
		view:    "SELECT TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION, '' FROM information_schema.VIEWS",
		routine: "SELECT ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_DEFINITION, SQL_MODE FROM information_schema.ROUTINES",
	} {
		rows, err := q(query)
		if err != nil {
			return nil, fmt.Errorf("reading the triggers, views and routines: %w", err)
		}
		for _, row := range rows {
			name := Name{row.Text(0), row.Text(1)}
			key := s.useOf(name, programKind(kind))
			all.byUse[key] = append(all.byUse[key], program{name, row.Text(2), row.Text(3)})
		}
	}
	return all, nil
}

func (s *Server) useOf(name Name, kind programKind) use {
	if kind == routine {
		name.Table = strings.ToLower(name.Table)
	}
	return use{s.key(name), kind}
}

// Reach is what DML can change, whichever conditions hold.
type Reach struct {
	// Written has the tables, among other names that a written view mentions.
	Written []Name
	// Hidden has the written views and the called routines whose text the user may not read.
	Hidden []Name
	// CallsRoutine is set if a routine of the catalog takes part.
	CallsRoutine bool
}

// Reach follows a KindDML through the programs.
func (all *Programs) Reach(s *Statement) Reach {
	w := walk{Programs: all, isSeen: map[step]bool{}, isWritten: map[Name]bool{}}
	for _, name := range s.Tables {
		w.write(name)
	}
	w.scan(s.source, false)
	for i := 0; i < len(w.steps); i++ {
		next := w.steps[i]
		w.found.CallsRoutine = w.found.CallsRoutine || next.kind == routine
		for _, p := range all.byUse[next.use] {
			if p.text == "" && (next.isWrittenView || next.kind == routine) {
				w.found.Hidden = append(w.found.Hidden, p.name)
			}
			session := all.server.newSession(p.name.Database)
			if strings.Contains(p.mode, "ANSI_QUOTES") {
				session.mode = modeANSIQuotes
			}
			// The catalog drops the escapes in strings, so a quote can hide the rest of a text.
			for part := range strings.SplitSeq(p.text, ";") {
				w.scan(lexer{session: session, input: part}, next.isWrittenView)
			}
			w.scan(lexer{session: session, input: p.text}, next.isWrittenView)
		}
	}
	return w.found
}

// walk visits each program that a statement leads to.
type walk struct {
	*Programs
	steps     []step
	isSeen    map[step]bool
	isWritten map[Name]bool
	found     Reach
}

type step struct {
	use
	isWrittenView bool
}

func (w *walk) plan(name Name, kind programKind, isWrittenView bool) {
	next := step{w.server.useOf(name, kind), isWrittenView}
	if w.byUse[next.use] != nil && !w.isSeen[next] {
		w.isSeen[next] = true
		w.steps = append(w.steps, next)
	}
}

func (w *walk) write(name Name) {
	if !w.isWritten[name] {
		w.isWritten[name] = true
		w.found.Written = append(w.found.Written, name)
		w.plan(name, trigger, false)
		w.plan(name, view, true)
	}
}

// scan finds the DML, the calls and the views in a text.
func (w *walk) scan(text lexer, isWrittenView bool) {
	var previous parser
	p := parser{lexer: text}
	for p.token = p.scan(); p.kind != tokenEnd; p.token = p.scan() {
		switch ahead := p; {
		case !p.isName(), previous.is("."), p.sees("INSERT (", "REPLACE ("):
		case p.is("INSERT", "REPLACE", "UPDATE", "DELETE") && !previous.is("FOR", "KEY", "ON"):
			var inner Statement
			ahead.manipulation(&inner)
			for _, name := range inner.Tables {
				w.write(name)
			}
		default:
			switch name := ahead.tableName(); {
			case previous.is("CALL"), ahead.is("(") && !previous.is("INTO"):
				w.plan(name, routine, false)
			case isWrittenView && previous.is("FROM", "JOIN", "STRAIGHT_JOIN", "("):
				w.write(name)
			default:
				w.plan(name, view, false)
			}
		}
		previous = p
	}
}
