package mysql

import (
	"bytes"
	"context"
	"errors"

	"github.com/go-mysql-org/go-mysql/client"
	protocol "github.com/go-mysql-org/go-mysql/mysql"
)

var (
	errMalformedRow = errors.New("the server has sent a malformed row")
	// errRowsFollow stops the library after the columns of a result.
	errRowsFollow = errors.New("rows follow")
)

// Rows is a result that is read row by row. Its connection is busy until the last one is read.
type Rows struct {
	Columns []Column
	// Cells has the current row in the binary protocol, with nil for NULL. [Column] reads a cell.
	// The next row overwrites the bytes.
	Cells [][]byte

	ctx  context.Context
	conn *Conn
	// statement is nil for a result in the text protocol.
	statement *Statement
	packet    bytes.Buffer
	// unwatch stops watching the context. It is nil after the end of the result.
	unwatch func() bool
	err     error
}

// Stream runs a query as a prepared statement, which keeps every bit of a FLOAT. The context is for
// the whole result.
func (c *Conn) Stream(ctx context.Context, query string, args ...any) (*Rows, error) {
	return c.stream(ctx, query, args, true)
}

func (c *Conn) stream(ctx context.Context, query string, args []any, isPrepared bool) (r *Rows, err error) {
	r = &Rows{ctx: ctx, conn: c}
	if isPrepared {
		r.statement, err = c.Prepare(ctx, query)
		if err != nil {
			return nil, err
		}
		if r.statement.prepared.ParamNum() != len(args) {
			r.statement.Close()
			return nil, protocol.NewError(CodeSyntax, "the query has a question mark without a value")
		}
	}
	setColumns := func(result *protocol.Result) error {
		for _, field := range result.Fields {
			r.Columns = append(r.Columns, columnOf(field, isPrepared))
		}
		return errRowsFollow
	}
	err = c.Do(ctx, func(conn *client.Conn) (err error) {
		if isPrepared {
			err = r.statement.prepared.ExecuteSelectStreaming(&protocol.Result{}, nil, setColumns, bind(args)...)
		} else {
			err = conn.ExecuteSelectStreaming(query, &protocol.Result{}, nil, setColumns)
		}
		if errors.Is(err, errRowsFollow) {
			return nil
		}
		return err
	})
	r.Cells = make([][]byte, len(r.Columns))
	r.unwatch = context.AfterFunc(ctx, c.socket.abort)
	if len(r.Columns) == 0 {
		r.finish(nil)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Next reads a row. It returns false at the end and after an error.
func (r *Rows) Next() bool {
	if r.unwatch == nil {
		return false
	}
	r.packet.Reset()
	err := r.conn.client.ReadPacketTo(&r.packet)
	switch data := r.packet.Bytes(); {
	case err != nil:
	case len(data) == 0:
		err = errMalformedRow
	case data[0] == protocol.EOF_HEADER && len(data) < protocol.MaxPayloadLen:
	case data[0] == protocol.ERR_HEADER:
		err = withoutPanic(func() error { return r.conn.client.HandleErrorPacket(data) })
	case r.split(data):
		return true
	default:
		err = errMalformedRow
	}
	r.finish(err)
	return false
}

// split sets Cells, and reports whether the row is well-formed.
func (r *Rows) split(data []byte) bool {
	const firstBit = 10 // after the header and two reserved bits
	var nulls []byte
	if r.statement != nil {
		size := (firstBit + len(r.Cells) + 7) / 8
		if len(data) < size {
			return false
		}
		nulls, data = data[:size], data[size:]
	}
	for i := range r.Cells {
		r.Cells[i] = nil
		switch bit, width := firstBit+i, r.Columns[i].width; {
		case nulls != nil && nulls[bit/8]&(1<<(bit%8)) != 0:
		case len(data) < max(width, 1):
			return false
		case width > 0:
			r.Cells[i] = data[:width]
			data = data[width:]
		default:
			cell, isNull, n, err := protocol.LengthEncodedString(data)
			if err != nil {
				return false
			}
			if !isNull {
				r.Cells[i] = data[n-len(cell) : n]
			}
			data = data[n:]
		}
	}
	return len(data) == 0
}

func (r *Rows) finish(err error) {
	r.err = r.conn.classify(r.ctx, err)
	if r.statement != nil {
		r.statement.Close()
	}
	r.unwatch()
	r.unwatch = nil
}

// Size returns the bytes of the current row.
func (r *Rows) Size() int { return r.packet.Len() }

// Err returns the error that has ended the result.
func (r *Rows) Err() error { return r.err }

// Close closes the connection if rows are left, since the protocol cannot skip them.
func (r *Rows) Close() {
	if r.unwatch != nil {
		r.conn.socket.abort()
		r.finish(nil)
	}
}
