package binlog

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// Outcome is the way in which a group ends.
type Outcome uint8

// The outcomes of groups.
const (
	open Outcome = iota
	// Committed is also that of a statement or an event outside of transactions.
	Committed
	RolledBack
	// Prepared ends the changes of an XA transaction. A later group has one of the next two outcomes.
	Prepared
	CommitsPrepared
	RollsBackPrepared
)

// Group is a transaction, a statement that commits by itself, or an event between those.
type Group struct {
	Start, End Place
	// Mark is that of one of its events.
	Mark     Mark
	Outcome  Outcome
	GTID     GTID
	ServerID uint32
	// IsAnonymous marks a transaction without a GTID.
	IsAnonymous bool
	// Time is that of the commit. It has fractions of a second only with MySQL's GTIDs.
	Time time.Time
	// XID is empty, or names an XA transaction.
	XID string
	// HasStatements is set if it has others than those that steer transactions.
	HasStatements bool

	// events has all events unless isLarge is set. bodies is the buffer of the latest ones.
	events    []Event
	bodies    []byte
	bodyBytes int
	isLarge   bool
	// hasBegun is set if the group goes on after a statement.
	hasBegun bool
	// isVoid marks the start or the rollback of MariaDB's two-phase ALTER. Its commit repeats it.
	isVoid bool
	// savepoints has those that the transaction rolls back to.
	savepoints map[string]bool
	// previous has the encoded GTIDs of earlier files.
	previous []byte
}

// heldBytesMax bounds the memory of a group. A larger one is read twice.
const heldBytesMax = 8 << 20

// HeldBytes returns the memory that the group's events take.
func (g *Group) HeldBytes() int {
	const overhead = 64
	return g.bodyBytes + overhead*len(g.events)
}

// Clone returns a group that outlasts the next read. Without its events, those are read again.
func (g *Group) Clone(withEvents bool) *Group {
	clone := *g
	clone.events = nil
	clone.bodies = nil
	clone.bodyBytes = 0
	clone.isLarge = g.isLarge || !withEvents
	for i := range g.events {
		clone.hold(&g.events[i])
	}
	return &clone
}

func (g *Group) hold(e *Event) {
	g.isLarge = g.isLarge || g.HeldBytes()+len(e.Body) > heldBytesMax
	if g.isLarge {
		return
	}
	if len(g.bodies)+len(e.Body) > cap(g.bodies) { // the earlier events keep the old buffer
		g.bodies = make([]byte, 0, max(len(e.Body), min(2*cap(g.bodies), 1<<20)))
	}
	g.bodies = append(g.bodies, e.Body...)
	g.events = append(g.events, Event{e.EventHeader, e.Pos, g.bodies[len(g.bodies)-len(e.Body):]})
	g.bodyBytes += len(e.Body)
}

// noteFirst reads a group's first event.
func (g *Group) noteFirst(e *Event) error {
	g.ServerID = e.ServerID
	g.Time = time.Unix(int64(e.Timestamp), 0)
	switch e.EventType {
	case replication.ANONYMOUS_GTID_EVENT:
		g.IsAnonymous = true
	case replication.GTID_EVENT, replication.GTID_TAGGED_LOG_EVENT:
		return g.noteGTID(e)
	case replication.MARIADB_GTID_EVENT:
		return g.noteMariaDBGTID(e)
	case replication.PREVIOUS_GTIDS_EVENT, replication.MARIADB_GTID_LIST_EVENT:
		g.previous = slices.Clone(e.Body)
		g.Outcome = Committed
	case replication.QUERY_EVENT:
		return g.noteStatement(e)
	default:
		g.Outcome = Committed
	}
	return nil
}

func (g *Group) noteGTID(e *Event) (err error) {
	defer recoverMalformed(&err)
	var decoded replication.GtidTaggedLogEvent
	if e.EventType == replication.GTID_EVENT {
		err = decoded.GTIDEvent.Decode(e.Body)
	} else {
		err = decoded.Decode(e.Body)
	}
	g.GTID = GTID{server: [16]byte(decoded.SID), tag: decoded.Tag, number: decoded.GNO}
	if decoded.OriginalCommitTimestamp != 0 {
		g.Time = decoded.OriginalCommitTime()
	}
	return err
}

// recoverMalformed guards the decoders of go-mysql, which do not check lengths.
func recoverMalformed(err *error) {
	if recover() != nil {
		*err = errMalformed
	}
}

func (g *Group) noteMariaDBGTID(e *Event) error {
	const hasXID, startsAlter, rollsBackAlter = 64 | 128, 2, 8
	c := cursor{rest: e.Body}
	g.GTID.mariaDB = mysql.MariadbGTID{SequenceNumber: c.number(8), DomainID: uint32(c.number(4)), ServerID: e.ServerID}
	flags := c.number(1)
	if flags&replication.BINLOG_MARIADB_FL_GROUP_COMMIT_ID != 0 {
		c.bytes(8)
	}
	if c.isShort {
		return errMalformed
	}
	g.hasBegun = flags&replication.BINLOG_MARIADB_FL_STANDALONE == 0
	g.isVoid = flags&hasXID == 0 && c.number(1)&(startsAlter|rollsBackAlter) != 0
	return nil
}

// noteNext reads a later event, which may end the group.
func (g *Group) noteNext(e *Event) error {
	switch e.EventType {
	case replication.XID_EVENT, replication.INCIDENT_EVENT:
		g.Outcome = Committed
	case replication.XA_PREPARE_LOG_EVENT:
		g.Outcome = Prepared
		if isOnePhase := len(e.Body) > 0 && e.Body[0] != 0; isOnePhase {
			g.Outcome = Committed
		}
	case replication.QUERY_EVENT, replication.MARIADB_QUERY_COMPRESSED_EVENT, replication.EXECUTE_LOAD_QUERY_EVENT:
		return g.noteStatement(e)
	case replication.GTID_EVENT, replication.GTID_TAGGED_LOG_EVENT, replication.ANONYMOUS_GTID_EVENT,
		replication.MARIADB_GTID_EVENT:
		return errMalformed
	}
	return nil
}

func (g *Group) noteStatement(e *Event) error {
	q, err := e.Statement()
	verb, name := Control(q.Query)
	switch verb {
	case "BEGIN", "XA START ":
		g.hasBegun = true
	case "COMMIT":
		g.Outcome = Committed
	case "ROLLBACK":
		g.Outcome = RolledBack
	case "XA END ":
		g.XID = name
	case "XA COMMIT ":
		g.XID = name
		g.Outcome = CommitsPrepared
	case "XA ROLLBACK ":
		g.XID = name
		g.Outcome = RollsBackPrepared
	case "ROLLBACK TO ":
		if g.savepoints == nil {
			g.savepoints = map[string]bool{}
		}
		g.savepoints[name] = true
	case "":
		g.HasStatements = true
		if !g.hasBegun {
			g.Outcome = Committed
		}
	}
	return err
}

// Control splits a statement that steers a transaction, as the server writes it. For any other
// statement the verb is empty.
func Control(statement []byte) (verb, name string) {
	for _, verb := range [...]string{"BEGIN", "COMMIT", "ROLLBACK"} {
		if string(statement) == verb {
			return verb, ""
		}
	}
	for _, verb := range [...]string{"SAVEPOINT ", "ROLLBACK TO ", "XA START ", "XA END ",
		"XA COMMIT ", "XA ROLLBACK "} {
		if rest, has := bytes.CutPrefix(statement, []byte(verb)); has {
			return verb, strings.ToLower(strings.Trim(string(rest), "`\""))
		}
	}
	return "", ""
}
