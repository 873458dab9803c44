// Package graph is a topology without its types: steps, stores and topics. It splits the topology
// into parts that run as tasks.
package graph

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/streams/internal/query"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Graph has the steps of a topology, in the order in which they were added.
type Graph struct {
	Nodes        []*Node
	Stores       []*Store
	Globals      []*Store
	Repartitions []*Repartition
	// Exposed has the tables and stores that queries over HTTP can read, by their names.
	Exposed map[string]*query.Source
	// Retired has names of stores and repartitions that may be left unused.
	Retired []string
	// StartEmpty has names of new stores that may lack earlier rows, and of repartitions that may
	// have been deleted.
	StartEmpty []string
	// MisplacedKeys has names of stores whose steps may get a key in several tasks.
	MisplacedKeys []string
	// LossyCodecs has names of stores and repartitions whose codecs may lose a part of their data.
	LossyCodecs []string
	Meetings    []*Meeting
	mistakes    []error
}

// Node is a step.
type Node struct {
	// Label names the operation, such as "filter".
	Label   string
	Parents []*Node
	// Stores are those that the step reads or writes. Steps that share one run in the same task.
	Stores []*Store
	// Source is set if the step reads Topic. Otherwise the step writes Topic, unless that is zero.
	Source *task.Source
	Topic  Topic
	// Table is true for the source of a table. Its records go first if times are equal.
	Table bool
	// Delay is how many milliseconds of event time the step can hold a result back.
	Delay int64
	// Behind is the largest sum of the delays before the step in its task. Add sets it.
	Behind int64
	// Need is how the step depends on the order of its records.
	Need Need
	// Updates is true if the step passes on intermediate results, which depend on that order.
	Updates bool
}

// Meeting is a step that needs all records of a key in one task.
type Meeting struct {
	// Step describes it for an error. Store is any store of its part.
	Step, Store string
	Inputs      []*Node
	// ByRepartition is true if records of a repartition that is not among Inputs look for their keys.
	ByRepartition bool
}

// NeedsMurmur2 reports whether the keys of all inputs must be where a repartition puts them.
func (m *Meeting) NeedsMurmur2() bool {
	return m.ByRepartition || len(m.Inputs) > 1 && slices.ContainsFunc(m.Inputs, func(n *Node) bool {
		return !slices.ContainsFunc(n.Sources(), func(source *Node) bool { return source.Topic.Repartition == nil })
	})
}

// Topic is a user's topic or a repartition topic.
type Topic struct {
	Name        string
	Repartition *Repartition
}

// In returns the topic's name in an application.
func (t Topic) In(app string) string {
	if t.Repartition != nil {
		return app + "-" + t.Repartition.Name + "-repartition"
	}
	return t.Name
}

// Repartition is an internal topic between two parts.
type Repartition struct {
	Name string
	// Partitions is 0 if the topics around it decide.
	Partitions int32
}

// Store describes a store.
type Store struct {
	Name string
	// Kind describes the format of the rows, such as "tumbling 1m0s". Rows of another kind cannot be
	// read.
	Kind string
	// Step names the step that computes the rows from its input, such as StepAggregate. It is empty
	// for a processor's store, and for one that only holds records or timers.
	Step string
	// Follows has the tables whose rows the step aggregates or joins.
	Follows []Path
	// Keys is nil unless the store has keys of the user's codec.
	Keys *Keys
	// Retention is how long rows stay if the store uses state.Store.Expire, and 0 otherwise.
	Retention time.Duration
	// Clocked is true if the store has a stream time, which makes records late.
	Clocked bool
	// Versioned is true if the store has a history, which the steps after it read.
	Versioned bool
	// Expires is true if the stream time of the task deletes rows.
	Expires bool
	// Windows is set for a store of windows.
	Windows query.Windows
	// Topic is set for a global table, which has all of that topic and no changelog.
	Topic string
	// Row returns the bytes that a global table keeps of a record with a value.
	Row func(*kgo.Record) []byte
	// Key returns the bytes that a global table keeps of a record's key. It is nil if they are the
	// record's.
	Key func(context.Context, *kgo.Record) ([]byte, error)
}

// CanHaveLateRecords reports whether a step leaves out records that arrive too late for its store.
func (g *Graph) CanHaveLateRecords() bool {
	return slices.ContainsFunc(g.Stores, func(s *Store) bool {
		return s.Clocked || (s.Expires && s.Step == StepAggregateRows)
	})
}

// Changelog returns the name of the store's changelog in an application.
func (s *Store) Changelog(app string) string { return app + "-" + s.Name + "-changelog" }

// A part of a topic's name has at most nameMax of nameCharacters.
const (
	nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	nameMax        = 249
)

func isValidName(name string) bool {
	return name != "" && len(name) <= nameMax && strings.Trim(name, nameCharacters) == ""
}

// CheckName returns an error if a name cannot be a part of a topic's name.
func CheckName(what, name string) error {
	if !isValidName(name) || name == "." || name == ".." {
		return fmt.Errorf("%q cannot be the name of %s: use letters, digits, '.', '_' and '-'", name, what)
	}
	return nil
}

// Mistake notes an error in the topology. Plan returns it. A nil error is none.
func (g *Graph) Mistake(err error) {
	if err != nil {
		g.mistakes = append(g.mistakes, err)
	}
}

// Add adds a step.
func (g *Graph) Add(n *Node) *Node {
	for _, parent := range n.Parents {
		n.Behind = max(n.Behind, parent.Behind+parent.Delay)
		if !slices.Contains(g.Nodes, parent) {
			g.Mistake(errors.New("the step " + n.Label + " combines two topologies: build all of its inputs from one"))
		}
	}
	g.Nodes = append(g.Nodes, n)
	return n
}

// AddStore adds a store.
func (g *Graph) AddStore(s *Store) *Store {
	g.Mistake(CheckName("a store", s.Name))
	if slices.ContainsFunc(slices.Concat(g.Stores, g.Globals), func(other *Store) bool { return other.Name == s.Name }) {
		g.Mistake(fmt.Errorf("two stores have the name %s: give each its own", s.Name))
	}
	if s.Topic != "" {
		g.Globals = append(g.Globals, s)
	} else {
		g.Stores = append(g.Stores, s)
	}
	return s
}

// AddRepartition adds a repartition topic.
func (g *Graph) AddRepartition(name string, partitions int32) Topic {
	g.Mistake(CheckName("a repartition", name))
	if slices.ContainsFunc(g.Repartitions, func(other *Repartition) bool { return other.Name == name }) {
		g.Mistake(fmt.Errorf("two repartitions have the name %s: give each its own", name))
	}
	r := &Repartition{name, partitions}
	g.Repartitions = append(g.Repartitions, r)
	return Topic{Repartition: r}
}
