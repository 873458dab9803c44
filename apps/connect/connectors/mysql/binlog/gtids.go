package binlog

import (
	"encoding/hex"
	"strconv"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// GTID identifies a transaction on all servers. It is zero for a transaction without one.
type GTID struct {
	server  [16]byte
	tag     mysql.Tag
	number  int64
	mariaDB mysql.MariadbGTID
}

// String returns the GTID as the server writes it, or "".
func (g GTID) String() string {
	if g.number == 0 {
		return g.mariaDB.String()
	}
	text := make([]byte, 0, 96)
	for _, part := range [][]byte{g.server[:4], g.server[4:6], g.server[6:8], g.server[8:10]} {
		text = append(hex.AppendEncode(text, part), '-')
	}
	text = append(hex.AppendEncode(text, g.server[10:]), ':')
	if tag := g.tag.String(); tag != "" {
		text = append(append(text, tag...), ':')
	}
	return string(strconv.AppendInt(text, g.number, 10))
}

// GTIDs is a set of transactions. For MariaDB it has the last one of each replication domain.
type GTIDs struct{ set mysql.GTIDSet }

// ParseGTIDs reads a set as the server writes it.
func ParseGTIDs(text string, isMariaDB bool) (GTIDs, error) {
	set, err := mysql.ParseGTIDSet(flavor(isMariaDB), text)
	return GTIDs{set}, err
}

func flavor(isMariaDB bool) string {
	if isMariaDB {
		return mysql.MariaDBFlavor
	}
	return mysql.MySQLFlavor
}

// String returns the set as the server writes it.
func (s GTIDs) String() string { return s.set.String() }

// Contains reports whether the set has all transactions of another.
func (s GTIDs) Contains(other GTIDs) bool { return s.set.Contain(other.set) }

// Has reports whether the set has a transaction.
func (s GTIDs) Has(g GTID) bool {
	single, err := ParseGTIDs(g.String(), g.number == 0)
	return err == nil && g != GTID{} && s.Contains(single)
}

// Add adds the GTID of a group, or the list with which a file begins.
func (s GTIDs) Add(g *Group) error {
	switch set := s.set.(type) {
	case *mysql.MysqlGTIDSet:
		if g.GTID.number != 0 {
			set.AddGTIDWithTag(g.GTID.server, g.GTID.tag, g.GTID.number)
		}
		if g.previous != nil {
			earlier, err := mysql.DecodeMysqlGTIDSet(g.previous)
			if err != nil {
				return err
			}
			return set.Update(earlier.String())
		}
	case *mysql.MariadbGTIDSet:
		if g.GTID != (GTID{}) {
			set.Sets[g.GTID.mariaDB.DomainID] = g.GTID.mariaDB.Clone()
		}
		addDomains(set, cursor{rest: g.previous})
	}
	return nil
}

// addDomains adds the domains of a list that a set lacks. A domain's last entry is its latest.
func addDomains(set *mysql.MariadbGTIDSet, list cursor) {
	const countMask, entryBytes = 1<<28 - 1, 16
	entries := list.bytes(list.number(4) & countMask * entryBytes)
	for at := len(entries) - entryBytes; at >= 0; at -= entryBytes {
		c := cursor{rest: entries[at:]}
		g := mysql.MariadbGTID{DomainID: uint32(c.number(4)), ServerID: uint32(c.number(4)),
			SequenceNumber: c.number(8)}
		if set.Sets[g.DomainID] == nil {
			set.Sets[g.DomainID] = &g
		}
	}
}
