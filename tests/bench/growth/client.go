package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fragments are the variables of requests.txt that stand for parts of bodies.
var fragments = map[string]string{
	"member":      `MemberID: $MemberID, Generation: $Generation`,
	"joins":       `MemberID: "m-$n", RebalanceTimeoutMillis: 45000`,
	"worker":      `GroupID: "w-$n", MemberID: "m-$n"`,
	"transaction": `TransactionalID: "x-$n", ProducerID: $ProducerID, ProducerEpoch: $ProducerEpoch`,
	"allows":      `ResourcePatternType: "LITERAL", Host: "*", PermissionType: "ALLOW"`,
	"readsTopic":  `ResourceType: "TOPIC", Operation: "READ", $allows`,
	"grantsAll":   `Principal: "User:app", Operation: "ALL", $allows`,
	"password":    `Mechanism: 1, Iterations: 4096, Salt: "c2FsdA==", SaltedPassword: ` + toJSON(make([]byte, 32)),
	"acks":        `ack_policy: "explicit"`,
	"bucket":      `max_msgs_per_subject: 1, discard: "new", allow_direct: true, allow_rollup_hdrs: true`,
	"batch":       toJSON(oneRecord()),
}

func toJSON(v any) string {
	text, _ := json.Marshal(v) // numbers, strings and bytes
	return string(text)
}

func oneRecord() []byte {
	record := kmsg.Record{Value: []byte("one")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1,
		FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil)}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}

// client sends the rows of requests.txt, one at a time.
type client struct {
	kafka net.Conn
	nats  *nats.Conn
	// versions has the broker's newest version of each API.
	versions map[int16]int16
	// variables include the last value of each field of a Kafka response, as JSON.
	variables map[string]string
}

// connect connects to both ports. The Kafka connection is not logged in yet.
func (b *bench) connect(user string) (c *client, err error) {
	c = &client{versions: map[int16]int16{}, variables: maps.Clone(fragments)}
	c.variables["login"] = toJSON([]byte("\x00" + user + "\x00secret"))
	c.kafka, err = net.Dial("tcp", b.kafka)
	if err != nil {
		return nil, err
	}
	c.nats, err = nats.Connect("nats://"+b.nats, nats.UserInfo(user, "secret"), nats.NoReconnect())
	if err != nil {
		return nil, err
	}
	var served kmsg.ApiVersionsResponse
	frame, err := c.roundTrip(&kmsg.ApiVersionsRequest{})
	err = errors.Join(err, served.ReadFrom(frame))
	for _, api := range served.ApiKeys {
		c.versions[api.ApiKey] = api.MaxVersion
	}
	return c, err
}

func (c *client) close() {
	c.kafka.Close()
	c.nats.Close()
}

// turnTo sets $n.
func (c *client) turnTo(n int) {
	c.variables["n"] = strconv.Itoa(n)
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{fmt.Sprint("t-", n)}}
	c.variables["subscription"] = toJSON(subscription.AppendTo(nil))
}

// expand replaces the variables in a text. Subjects keep their $JS and $KV.
func (c *client) expand(text string) string {
	return os.Expand(text, func(name string) string {
		if value, ok := c.variables[name]; ok {
			return c.expand(value)
		}
		return "$" + name
	})
}

var bareKey = regexp.MustCompile(`(\w+): `)

// send returns the size of the response to a request, and the error in it.
func (c *client) send(r *request) (size int, err error) {
	body := []byte(bareKey.ReplaceAllString(c.expand(r.body), `"$1": `))
	if key, isKafka := apiKeys[r.name]; isKafka {
		return c.sendKafka(key, body)
	}
	m, err := c.nats.Request(c.expand(r.name), body, time.Minute)
	switch {
	case err != nil:
		return 0, err
	case m.Header.Get("Status") != "" || bytes.Contains(m.Data, []byte(`"error":{`)):
		return m.Size(), fmt.Errorf("%v %s", m.Header, m.Data)
	}
	c.variables["ack"] = m.Reply
	return m.Size(), nil
}

func (c *client) sendKafka(key int16, body []byte) (size int, err error) {
	q := kmsg.RequestForKey(key)
	q.SetVersion(min(q.MaxVersion(), c.versions[key]))
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(q); err != nil {
		return 0, fmt.Errorf("%s: %w", body, err)
	}
	frame, err := c.roundTrip(q)
	if err != nil {
		return 0, err
	}
	if q.IsFlexible() && key != kmsg.ApiVersions.Int16() {
		frame = frame[1:] // the header has no tagged fields
	}
	response := q.ResponseKind()
	if err := response.ReadFrom(frame); err != nil {
		return 0, err
	}
	return len(frame), c.remember("", reflect.ValueOf(response).Elem())
}

// roundTrip returns the response to a request, from behind its correlation id.
func (c *client) roundTrip(q kmsg.Request) ([]byte, error) {
	c.kafka.SetDeadline(time.Now().Add(time.Minute))
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("growth"))
	if _, err := c.kafka.Write(formatter.AppendRequest(nil, q, 1)); err != nil {
		return nil, err
	}
	var head [8]byte
	if _, err := io.ReadFull(c.kafka, head[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(head[:])-4)
	_, err := io.ReadFull(c.kafka, frame)
	return frame, err
}

// remember makes variables of the fields of a response, and returns the errors among them. It reads
// only the first element of each list.
func (c *client) remember(name string, v reflect.Value) (err error) {
	switch {
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				err = errors.Join(err, c.remember(field.Name, value))
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		if v.Len() > 0 {
			return c.remember(name, v.Index(0))
		}
	case strings.HasSuffix(name, "ErrorCode"):
		return kerr.ErrorForCode(int16(v.Int()))
	case name != "TopicID" || !v.IsZero(): // old versions name the topic instead
		c.variables[name] = toJSON(v.Interface())
	}
	return err
}
