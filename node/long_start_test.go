//go:build integration

package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Node 1 has lost its data and node 3 is down, so the start of node 2 lasts.
func TestALongStartSendsClientsOnAndNamesItsCause(t *testing.T) {
	r, nodes := startFragileTrio(t)
	kafka, operators := nodes[2].Kafka(), nodes[2].http.Address()
	r.stop(nodes)
	clear(nodes)
	r.data[1] = t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	var starts sync.WaitGroup
	defer starts.Wait()
	defer cancel()
	for id, more := range map[int][]string{1: {"cluster.join=" + r.mesh[2]},
		2: {"listeners=PLAINTEXT://" + kafka, "http.listener=" + operators}} {
		own := []string{fmt.Sprint("node.id=", id), "cluster.listen=" + r.mesh[id]}
		c := configured(t, r.data[id], slices.Concat(own, founding(r)[1], more)...)
		starts.Go(func() {
			if n, err := StartContext(ctx, c, io.Discard); err == nil {
				t.Errorf("node %d has started: %v", id, n.Close())
			}
		})
	}
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		_, why := get(t, "http://"+operators+"/readyz")
		if strings.Contains(why, "without node 3") {
			break
		}
		if time.Now().After(end) {
			t.Fatal(why)
		}
	}
	conn, err := net.Dial("tcp", kafka)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(30 * time.Second))
	if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the client is kept waiting")
	}
}
