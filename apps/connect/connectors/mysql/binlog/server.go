// Package binlog reads the binary log of MySQL and MariaDB, one transaction at a time. It has no
// stable API.
//
// go-mysql connects, and decodes GTIDs, statements and table maps. Packets and rows are read here,
// because that library holds a whole compressed transaction in memory and allocates for each value.
package binlog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// FirstPos is the position of a file's first event.
const FirstPos = 4

// Place is a place between two events.
type Place struct {
	File string `json:"file"`
	Pos  int64  `json:"pos"`
	// GTIDs has the transactions before the place. It is empty if they are unknown.
	GTIDs string `json:"gtids,omitempty"`
}

// Before compares two places of one server.
func (p Place) Before(q Place) bool {
	a, b := fileNumber(p.File), fileNumber(q.File)
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b), cmp.Compare(p.Pos, q.Pos)) < 0
}

func fileNumber(file string) string { return file[strings.LastIndexByte(file, '.')+1:] }

// String returns FILE:POS.
func (p Place) String() string { return fmt.Sprintf("%s:%d", p.File, p.Pos) }

// Mark identifies an event of a file. A restored or reset server reuses positions, but not marks.
type Mark struct {
	Pos int64  `json:"pos"`
	Sum uint32 `json:"sum"`
}

// Refusal is the error of a server that cannot send its log from a place.
type Refusal struct{ Message string }

func (r *Refusal) Error() string { return r.Message }

// ErrInterrupted reports a stream that has ended before the end of the log.
var ErrInterrupted = errors.New("the server has ended the binlog's stream early")

// ErrUnreadable reports a fault of the server that may pass. Unlike a [Refusal], it proves no gap.
var ErrUnreadable = errors.New("the server cannot read its binlog")

// ErrSameID reports that the server has ended a stream in favor of another one.
var ErrSameID = errors.New("another reader has connected with the same server ID")

var (
	errMalformed = errors.New("the binlog has a malformed event")
	errChecksum  = errors.New("the binlog has an event with a wrong checksum")
)

// Server is a server whose log is read.
type Server struct {
	// Dial returns a new connection without compression.
	Dial      func(context.Context) (*client.Conn, error)
	IsMariaDB bool
	// SilenceMax is the time without data after which a connection counts as dead.
	SilenceMax time.Duration
}

// Follow reads the log from a place on, as the replica with an ID. With the ID 0 it disturbs no
// other reader, and stops at the end of the log.
func (s *Server) Follow(ctx context.Context, from Place, id uint32) (*Reader, error) {
	e, err := s.openEvents(ctx, from, id)
	if err != nil {
		return nil, err
	}
	return &Reader{events: e}, nil
}

// openEvents begins at a file position, or after the GTIDs of a place without a file.
func (s *Server) openEvents(ctx context.Context, from Place, id uint32) (*events, error) {
	conn, err := s.Dial(ctx)
	if err != nil {
		return nil, err
	}
	e := &events{packets: newPackets(ctx, conn.Conn.Conn, s.SilenceMax)}
	start := from
	if from.Pos > math.MaxUint32 { // the request has 32 bits
		start.Pos = FirstPos
	}
	err = s.requestLog(conn, start, id)
	if err == nil && start != from {
		err = e.skipTo(from)
	}
	if err != nil {
		e.close()
		return nil, err
	}
	return e, nil
}

func (s *Server) requestLog(conn *client.Conn, from Place, id uint32) error {
	// The server must not give up while the reader waits for Kafka or takes a snapshot.
	setup := fmt.Sprintf("SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', "+
		"@master_heartbeat_period = %d, @source_heartbeat_period = %[1]d, @mariadb_slave_capability = 4, "+
		"SESSION net_write_timeout = 86400", min(s.SilenceMax/4, 5*time.Second))
	var flags uint16
	if id == 0 {
		flags = replication.BINLOG_DUMP_NON_BLOCK
	}
	if s.IsMariaDB { // positions are counted, so no event may be left out
		flags |= replication.BINLOG_SEND_ANNOTATE_ROWS_EVENT
	}
	request := command(mysql.COM_BINLOG_DUMP, uint32(max(from.Pos, FirstPos)), flags, id, []byte(from.File))
	if from.File == "" {
		known, err := ParseGTIDs(from.GTIDs, s.IsMariaDB)
		switch {
		case err != nil:
			return err
		case s.IsMariaDB:
			setup += ", @slave_gtid_strict_mode = 1, @slave_connect_state = '" + known.String() + "'"
		default:
			set := known.set.Encode()
			request = command(mysql.COM_BINLOG_DUMP_GTID, flags, id, uint32(0), uint64(FirstPos), uint32(len(set)), set)
		}
	}
	if err := conn.SetDeadline(time.Now().Add(s.SilenceMax)); err != nil {
		return err
	}
	if _, err := conn.Execute(setup); err != nil {
		return err
	}
	conn.ResetSequence()
	return conn.WritePacket(request)
}

// command returns a packet with room for its header.
func command(fields ...any) []byte {
	packet := make([]byte, 4)
	for _, field := range fields {
		packet, _ = binary.Append(packet, binary.LittleEndian, field) // all have a fixed size
	}
	return packet
}
