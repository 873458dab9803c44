package chaos

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// relay passes the connections of one instance on to the nodes.
type relay struct {
	// ports has a port for each node. The last one is the bootstrap address, which leads to any node
	// that is up, as a load balancer does.
	ports [nodeCount + 1]net.Listener
	// nodes has the addresses of the instance's listeners.
	nodes [nodeCount]string
	// running counts the goroutines.
	running sync.WaitGroup
}

// tap sees the frames of a connection, and decides what becomes of them.
type tap interface {
	// request returns the frame for the node; nil for none. If keep is false, the connection ends.
	request(frame []byte) (forward []byte, keep bool)
	// response returns the frame for the client; nil ends the connection.
	response(frame []byte) []byte
	// closed is the last call. err is io.EOF if the client has ended the connection.
	closed(err error)
}

func newRelay() (*relay, error) {
	r := &relay{}
	for i := range r.ports {
		port, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			r.close()
			return nil, err
		}
		r.ports[i] = port
	}
	return r, nil
}

// connect sets the address of the node with this index, and returns the one to advertise.
func (r *relay) connect(index int, address string) string {
	r.nodes[index] = address
	return r.ports[index].Addr().String()
}

func (r *relay) bootstrap() string { return r.ports[nodeCount].Addr().String() }

// serve accepts connections until close. They all end when done is closed.
func (r *relay) serve(done <-chan struct{}, open func(node int) tap) {
	for index, port := range r.ports {
		r.running.Go(func() {
			for {
				client, err := port.Accept()
				if err != nil {
					return
				}
				r.running.Go(func() {
					defer client.Close()
					if broker, number := r.dial(index); broker != nil {
						pass(done, client, broker, open(number))
					}
				})
			}
		})
	}
}

// dial connects to the node for a port, and returns its number; nil and 0 if it is down.
func (r *relay) dial(port int) (net.Conn, int) {
	for index, address := range r.nodes {
		if port == index || port == nodeCount {
			if broker, err := net.Dial("tcp", address); err == nil {
				return broker, index + 1
			}
		}
	}
	return nil, 0
}

// close closes the ports, and waits for the connections to end.
func (r *relay) close() {
	for _, port := range r.ports {
		if port != nil {
			port.Close()
		}
	}
	r.running.Wait()
}

// errCut is the end of a connection that the client has not chosen.
var errCut = errors.New("the connection was cut")

// pass copies frames in both directions until either side, the tap or done ends the connection.
func pass(done <-chan struct{}, client, broker net.Conn, t tap) {
	var cause atomic.Pointer[error]
	ended := make(chan struct{}, 2)
	end := func(err error) {
		cause.CompareAndSwap(nil, &err)
		ended <- struct{}{}
	}
	var both sync.WaitGroup
	both.Go(func() {
		for in := bufio.NewReader(client); ; {
			frame, err := readFrame(in)
			if err != nil {
				end(err)
				return
			}
			forward, keep := t.request(frame)
			if !keep || (forward != nil && writeFrame(broker, forward) != nil) {
				end(errCut)
				return
			}
		}
	})
	both.Go(func() {
		for in := bufio.NewReader(broker); ; {
			frame, err := readFrame(in)
			if err == nil {
				frame = t.response(frame)
			}
			if frame == nil || writeFrame(client, frame) != nil {
				end(errCut)
				return
			}
		}
	})
	select {
	case <-ended:
	case <-done:
	}
	client.Close()
	broker.Close()
	both.Wait()
	t.closed(*cause.Load())
}

// frameMax is the default of socket.request.max.bytes.
const frameMax = 100 << 20

// errNotKafka is the error for bytes that cannot begin a frame, such as those of TLS.
var errNotKafka = errors.New("this is not Kafka's protocol in plain text")

func readFrame(in io.Reader) ([]byte, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(in, prefix[:]); err != nil {
		return nil, io.EOF
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if size > frameMax {
		return nil, errNotKafka
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(in, frame); err != nil {
		return nil, io.EOF
	}
	return frame, nil
}

func writeFrame(to net.Conn, frame []byte) error {
	parts := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame}
	_, err := parts.WriteTo(to)
	return err
}
