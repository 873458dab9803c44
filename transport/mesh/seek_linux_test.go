package mesh

import (
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// The server takes 127.0.0.1 with its own port for itself, as it does an address that its machine
// has lost to another node.
func TestANodeIsFoundAtAnAddressThatThisOneHad(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	b := open(t, options("swapped", 2))
	_, port, _ := net.SplitHostPort(b.Addr())
	o := options("swapped", 1, "localhost:"+port)
	o.Listen = "127.0.0.2:" + port
	linked(t, open(t, o), b)
}

func TestANodeIsFoundAtAnAddressThatHasLedToThisOne(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	oa, ob := options("moved", 1, proxy.Addr().String()), options("moved", 2)
	oa.TLS = testcert.New(t)
	ob.TLS = oa.TLS
	a, b := open(t, oa), open(t, ob)
	var ended atomic.Bool
	go func() {
		for to := a.Addr(); ; to = b.Addr() {
			from, err := proxy.Accept()
			if err != nil {
				return
			}
			go func() {
				forward(from, to)
				ended.Store(true)
			}()
		}
	}()
	wait.Until(t, patience, "the route to the node itself ends", ended.Load)
	linked(t, a, b)
	if err := a.ReloadTLS(oa.TLS); err != nil || !a.hasRouteTo(b.o.serverName()) {
		t.Errorf("the route has not outlasted a reload: %v", err)
	}
}

// forward connects a connection with an address until either side ends.
func forward(from net.Conn, address string) {
	defer from.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		io.Copy(to, from)
		to.Close()
	}()
	io.Copy(from, to)
}
