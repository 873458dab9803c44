//go:build unix

package work

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/sdk"
)

// resultsOf delivers a job once to a service that gets each connection with its number, and returns
// the results of its runs.
func resultsOf(t *testing.T, s *suspects, value []byte, serve func(l net.Listener, conn *net.TCPConn, n int)) []string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for n := 0; ; {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			if _, err := conn.Read(make([]byte, 1)); err == nil { // a check sends nothing
				serve(l, conn.(*net.TCPConn), n)
				n++
			}
			conn.Close()
		}
	}()
	service, err := NewService("http://"+l.Addr().String(), "", nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	var results []string
	w := &Worker{Queue: new(sdk.Queue[[]byte]), Runner: service, Slowed: func(error) {}, suspects: s,
		throttle: newThrottle(1), Report: func(_ Job, o Outcome) { results = append(results, o.Result) }}
	var job Job
	job.Value = value
	_ = w.handle(t.Context(), membership{present: t.Context(), running: t.Context(), leave: func(error) {}}, job)
	return results
}

func readRequest(conn net.Conn) {
	if request, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
		io.Copy(io.Discard, request.Body)
	}
}

func TestAJobThatWasLeftUnreadLosesNoAttempt(t *testing.T) {
	got := resultsOf(t, newSuspects(1), make([]byte, 900_000), func(_ net.Listener, conn *net.TCPConn, n int) {
		if n == 2 {
			readRequest(conn)
			io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
		}
	})
	if !slices.Equal(got, []string{resultBusy, resultBusy, resultDone}) {
		t.Errorf("the runs are %v", got)
	}
}

func TestAJobThatWasReadAndGotNoResponseFails(t *testing.T) {
	got := resultsOf(t, newSuspects(1), []byte("x"), func(_ net.Listener, conn *net.TCPConn, _ int) {
		readRequest(conn)
	})
	if !slices.Equal(got, []string{resultFailed}) {
		t.Errorf("the runs are %v", got)
	}
}

// A restart costs no attempt, but a job that ends the service each time must die in the end.
func TestAServiceThatStopsReturnsItsBacklog(t *testing.T) {
	s := newSuspects(1)
	for _, want := range []string{resultReturned, resultReturned, resultFailed} {
		got := resultsOf(t, s, []byte("x"), func(l net.Listener, _ *net.TCPConn, _ int) { l.Close() })
		if !slices.Equal(got, []string{want}) {
			t.Errorf("the runs are %v, want %s", got, want)
		}
	}
}
