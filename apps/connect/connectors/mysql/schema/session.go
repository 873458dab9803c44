package schema

import (
	"bytes"
	"encoding/binary"
)

// Bits of sql_mode.
const (
	modeRealAsFloat        = 1 << 0
	modeANSIQuotes         = 1 << 2
	modeOracle             = 1 << 9
	modeNoBackslashEscapes = 1 << 20
	modeStrict             = 1<<21 | 1<<22
)

// Codes of the status variables of a query event.
const (
	statusFlags            = 0
	statusMode             = 1
	statusCharsets         = 4
	statusTimeZone         = 5
	statusCatalog          = 6
	statusInvoker          = 11
	statusDatabases        = 12
	statusExplicitDefaults = 16
	statusAlterPhase       = 130
	statusCollations       = 131
)

// session has the settings on which the meaning of a statement depends.
type session struct {
	*Server
	database string
	mode     uint64
	// clientCharset is that of the statement's text.
	clientCharset string
	// serverCharset is the default for a new database.
	serverCharset string
	// hasImplicitTimestamps is set if explicit_defaults_for_timestamp is off.
	hasImplicitTimestamps bool
	// isUncommitted marks the start or rollback of an ALTER that MariaDB logs in two phases.
	isUncommitted bool
}

func (s *Server) newSession(database string) *session {
	return &session{Server: s, database: database, clientCharset: "utf8mb4", serverCharset: s.charset,
		hasImplicitTimestamps: s.defaultsToImplicitTimestamps}
}

func (s *session) has(mode uint64) bool { return s.mode&mode != 0 }

// readStatus stops at a code that it does not know, as a replica does.
func (s *session) readStatus(variables []byte) {
	for len(variables) > 1 {
		code, value := variables[0], variables[1:]
		n := statusLength(code, value)
		if n == 0 || n > len(value) {
			return
		}
		switch code {
		case statusFlags:
			const explicitDefaults = 1 << 24
			if s.IsMariaDB && s.Version >= 101000 {
				s.hasImplicitTimestamps = binary.LittleEndian.Uint32(value)&explicitDefaults == 0
			}
		case statusMode:
			s.mode = binary.LittleEndian.Uint64(value)
		case statusCharsets:
			s.clientCharset = s.charsets[uint64(binary.LittleEndian.Uint16(value))]
			s.serverCharset = s.charsets[uint64(binary.LittleEndian.Uint16(value[4:]))]
		case statusExplicitDefaults:
			s.hasImplicitTimestamps = value[0] == 0
		case statusAlterPhase:
			const start, rollback = 2, 8
			s.isUncommitted = value[0]&(start|rollback) != 0
			return
		}
		variables = value[n:]
	}
}

// statusLength returns the length of a value that is not empty, or 0 if it is not known.
func statusLength(code byte, value []byte) int {
	count := int(value[0])
	switch code {
	case statusExplicitDefaults, statusAlterPhase:
		return 1
	case 7, 8: // the locale, and the database's collation
		return 2
	case 13, 128: // microseconds
		return 3
	case statusFlags, 3, 10: // auto_increment, and a length for relay logs
		return 4
	case statusCharsets:
		return 6
	case statusMode, 9, 129: // the tables of an update, and the XID
		return 8
	case statusTimeZone, statusCatalog:
		return 1 + count
	case statusCollations:
		return 1 + 4*count
	case statusInvoker:
		if 1+count < len(value) {
			return 2 + count + int(value[1+count])
		}
	case statusDatabases:
		const tooMany = 254
		rest := value[1:]
		for range count % tooMany {
			_, rest, _ = bytes.Cut(rest, []byte{0})
		}
		return len(value) - len(rest)
	}
	return 0
}
