package schema

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/charset"
)

// Query returns the rows of a statement.
type Query func(sql string, args ...any) ([]mysql.Row, error)

// On returns the Query of a connection.
func On(ctx context.Context, conn *mysql.Conn) Query {
	return func(sql string, args ...any) ([]mysql.Row, error) { return conn.Query(ctx, sql, args...) }
}

// Server has the properties of a server on which definitions depend. It never changes.
type Server struct {
	IsMariaDB bool
	// Version is 80033 for 8.0.33.
	Version int
	// FoldsNames is set if the names of databases and tables ignore case.
	FoldsNames bool

	// lowersNames is set if those names are also stored in lower case.
	lowersNames bool
	// charsets has the character set of each collation's ID.
	charsets map[uint64]string
	charset  string
	// hasWideUTF8 is set if utf8 means utf8mb4, which MariaDB's old_mode decides.
	hasWideUTF8                  bool
	defaultsToImplicitTimestamps bool
}

// ReadServer asks a server for its properties.
func ReadServer(q Query) (*Server, error) {
	rows, err := q(`SELECT VERSION(), @@lower_case_table_names, @@global.character_set_server,
		@@global.explicit_defaults_for_timestamp + 0, CHARSET(CONVERT('' USING utf8))`)
	if err != nil {
		return nil, err
	}
	r := append(rows, nil)[0]
	var major, minor, patch int
	if _, err := fmt.Sscanf(r.Text(0), "%d.%d.%d", &major, &minor, &patch); err != nil {
		return nil, fmt.Errorf("the server's version %.40q cannot be read", r.Text(0))
	}
	s := &Server{IsMariaDB: containsFold(r.Text(0), "mariadb"), Version: major*10000 + minor*100 + patch,
		FoldsNames: r.Int(1) != 0, lowersNames: r.Int(1) == 1, charsets: map[uint64]string{},
		defaultsToImplicitTimestamps: r.Int(3) == 0, hasWideUTF8: r.Text(4) == "utf8mb4"}
	s.charset = s.charsetName(r.Text(2))
	view := "COLLATIONS"
	if s.IsMariaDB && s.Version >= 101000 {
		view = "COLLATION_CHARACTER_SET_APPLICABILITY"
	}
	rows, err = q("SELECT ID, CHARACTER_SET_NAME FROM information_schema." + view)
	for _, row := range rows {
		s.charsets[uint64(row.Int(0))] = s.charsetName(row.Text(1))
	}
	return s, err
}

// key returns what the spellings of a name have in common.
func (s *Server) key(n Name) Name {
	if s.FoldsNames {
		return Name{strings.ToLower(n.Database), strings.ToLower(n.Table)}
	}
	return n
}

// stored returns a name of a statement as the catalog would have it.
func (s *Server) stored(n Name) Name {
	if s.lowersNames {
		return s.key(n)
	}
	return n
}

func decode(charsetName string, text []byte) (string, error) {
	toUTF8, err := charset.Decoder(charsetName)
	if err != nil {
		return "", err
	}
	return toUTF8(string(text))
}
