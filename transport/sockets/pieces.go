package sockets

import (
	"net"

	"github.com/troupe-broker/troupe/persistence/bufpool"
)

// joinBytesMax is the size up to which pieces are copied, so that one Write sends them.
const joinBytesMax = 64 << 10

// WritePieces writes pieces one after the other, with few system calls and few records of TLS. It
// may change the list.
func WritePieces(conn net.Conn, pieces net.Buffers) error {
	size := 0
	for _, piece := range pieces {
		size += len(piece)
	}
	if plain, ok := conn.(*Conn); ok && size > joinBytesMax {
		return writeVectored(plain.Conn, pieces)
	}
	joined := bufpool.Get(min(size, joinBytesMax))
	defer bufpool.Put(joined)
	for _, piece := range pieces {
		if len(joined) > 0 && len(joined)+len(piece) > joinBytesMax {
			if _, err := conn.Write(joined); err != nil {
				return err
			}
			joined = joined[:0]
		}
		if len(piece) <= joinBytesMax {
			joined = append(joined, piece...)
		} else if _, err := conn.Write(piece); err != nil {
			return err
		}
	}
	if len(joined) == 0 {
		return nil
	}
	_, err := conn.Write(joined)
	return err
}

func writeVectored(conn net.Conn, pieces net.Buffers) error {
	_, err := pieces.WriteTo(conn)
	return err
}
