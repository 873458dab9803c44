//go:build integration

package rights

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
)

// patience is how long the broker may take for a request.
const patience = 20 * time.Second

// connection sends requests from one address.
type connection struct {
	t    *testing.T
	conn net.Conn
	n    int32
}

func dial(t *testing.T, address, from string) *connection {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	conn, err := dialer.Dial("tcp", address)
	broker.Need(t, err != nil, fmt.Sprintf("a client at %s cannot connect (%v): run the test on Linux, where all of 127.0.0.0/8 is local", from, err))
	t.Cleanup(func() { conn.Close() })
	return &connection{t: t, conn: conn}
}

// request sends a request and returns its response.
func (w *connection) request(q kmsg.Request, version int16) kmsg.Response {
	w.t.Helper()
	q.SetVersion(version)
	w.n++
	w.conn.SetDeadline(time.Now().Add(patience))
	_, err := w.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("rights")).AppendRequest(nil, q, w.n))
	size := make([]byte, 4)
	if err == nil {
		_, err = io.ReadFull(w.conn, size)
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	if err == nil {
		_, err = io.ReadFull(w.conn, body)
	}
	resp := q.ResponseKind()
	resp.SetVersion(version)
	body = body[min(4, len(body)):]
	if resp.IsFlexible() && q.Key() != 18 && len(body) > 0 {
		body = body[1:]
	}
	if err == nil {
		err = resp.ReadFrom(body)
	}
	if err != nil {
		w.t.Fatalf("%T version %d: %v", q, version, err)
	}
	return resp
}

func (w *connection) logIn(token string) {
	w.request(&kmsg.SASLHandshakeRequest{Mechanism: "OAUTHBEARER"}, 1)
	w.request(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,\x01auth=Bearer " + token + "\x01\x01")}, 1)
}

// describe returns what a response reveals: errors, names, authorized operations, and which lists
// are empty.
func describe(resp kmsg.Response) string {
	var parts []string
	describeValue(&parts, "", reflect.ValueOf(resp).Elem())
	return strings.Join(parts, " ")
}

// namesShown are the fields with names of resources.
var namesShown = []string{"Topic", "Group", "TransactionalID", "Key", "CoordinatorKey", "ResourceName"}

// countsOnly are lists whose elements do not matter.
var countsOnly = []string{"Configs", "Brokers", "Nodes", "NodeEndpoints", "ApiKeys", "Replicas", "ISR", "OfflineReplicas", "EligibleLeaderReplicas", "LastKnownELR", "Dirs", "ConfigResources", "Resources", "ActiveProducers"}

func describeValue(parts *[]string, path string, v reflect.Value) {
	for i := range v.NumField() {
		field, f := v.Type().Field(i), v.Field(i)
		at := strings.TrimPrefix(path+"."+field.Name, ".")
		switch {
		case f.Kind() == reflect.Pointer && f.IsNil():
			continue
		case f.Kind() == reflect.Pointer:
			f = f.Elem()
		}
		switch f.Kind() {
		case reflect.Int16, reflect.Int32:
			if strings.HasSuffix(field.Name, "ErrorCode") || strings.HasSuffix(field.Name, "AuthorizedOperations") && f.Int() != -1<<31 {
				*parts = append(*parts, fmt.Sprintf("%s=%d", at, f.Int()))
			}
		case reflect.String:
			if slices.Contains(namesShown, field.Name) && f.String() != "" {
				*parts = append(*parts, fmt.Sprintf("%s=%q", at, f.String()))
			}
		case reflect.Array:
			*parts = append(*parts, fmt.Sprintf("%s=%v", at, !f.IsZero()))
		case reflect.Slice:
			describeList(parts, at, field.Name, f)
		}
	}
}

func describeList(parts *[]string, at, name string, f reflect.Value) {
	if f.Type().Elem().Kind() != reflect.Struct || slices.Contains(countsOnly, name) || f.Len() == 0 {
		if f.Type().Elem().Kind() == reflect.Struct {
			*parts = append(*parts, fmt.Sprintf("%s=%v", at, f.Len() > 0))
		}
		return
	}
	var elements []string
	for i := range f.Len() {
		var of []string
		describeValue(&of, "", f.Index(i))
		elements = append(elements, "{"+strings.Join(of, " ")+"}")
	}
	slices.Sort(elements) // Kafka's order is that of a hash table
	*parts = append(*parts, at+"="+strings.Join(elements, ""))
}
