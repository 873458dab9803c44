package sockets

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

// connect returns both ends of a connection on loopback.
func connect(t *testing.T) (near, far net.Conn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	near, err = net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close() })
	far, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { far.Close() })
	return near, far
}

func TestPiecesArriveWholeAndInOrder(t *testing.T) {
	want := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	for _, isWrapped := range []bool{true, false} {
		near, far := connect(t)
		if isWrapped {
			near = Wrap(near)
		}
		go func() {
			defer near.Close()
			random := rand.New(rand.NewPCG(1, 1))
			rest := bytes.NewBuffer(want)
			_, err := near.Write(rest.Next(8 << 20)) // more than the socket takes at once
			for err == nil && rest.Len() > 0 {
				var pieces net.Buffers
				for range random.IntN(8) {
					pieces = append(pieces, rest.Next(random.IntN(1<<random.IntN(19))))
				}
				err = WritePieces(near, pieces)
			}
		}()
		if got, err := io.ReadAll(Wrap(far)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("wrapped: %v; %d bytes have arrived that are not those sent: %v", isWrapped, len(got), err)
		}
	}
}

func TestADeadlineAndACloseEndARead(t *testing.T) {
	near, _ := connect(t)
	near = Wrap(near)
	_ = near.SetReadDeadline(time.Now().Add(time.Millisecond))
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	_ = near.SetReadDeadline(time.Time{})
	time.AfterFunc(time.Millisecond, func() { near.Close() })
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after a close: %v", err)
	}
}

func TestAResetFailsReadsAndWrites(t *testing.T) {
	near, far := connect(t)
	near = Wrap(near)
	_ = far.(*net.TCPConn).SetLinger(0)
	far.Close()
	if _, err := near.Read(make([]byte, 1)); err == nil || err == io.EOF {
		t.Errorf("read: %v", err)
	}
	if n, err := near.Write([]byte("x")); err == nil || n != 0 {
		t.Errorf("%d bytes are written: %v", n, err)
	}
}
