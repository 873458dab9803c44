package history

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// natsOp is an operation of the NATS protocol.
type natsOp struct {
	name string
	// rest is the line after the name, and args are its words without the sizes.
	rest         string
	args         []string
	header, body []byte
}

// natsOpMax bounds the bytes of an incomplete operation.
const natsOpMax = 64 << 20

// readNATSOps appends bytes to those of a connection, and visits the operations that are complete.
func readNATSOps(buffer *[]byte, more []byte, visit func(natsOp)) {
	*buffer = append(*buffer, more...)
	for {
		first, after, complete := bytes.Cut(*buffer, []byte("\n"))
		if !complete {
			break
		}
		name, rest, _ := strings.Cut(strings.TrimSpace(string(first)), " ")
		op := natsOp{name: strings.ToUpper(name), rest: rest, args: strings.Fields(rest)}
		if op.name == "PUB" || op.name == "MSG" || op.name == "HPUB" || op.name == "HMSG" {
			size, headerSize := op.cutSize(), 0
			if op.name[0] == 'H' {
				op.name = op.name[1:]
				headerSize = min(op.cutSize(), size)
			}
			if len(after) < size {
				break
			}
			op.header = after[:headerSize]
			op.body = after[headerSize:size]
			after = after[size:]
		}
		visit(op)
		*buffer = after
	}
	if len(*buffer) == 0 || len(*buffer) > natsOpMax {
		*buffer = nil
	}
}

// cutSize removes the last argument and returns it as a size; 0 if it is none.
func (op *natsOp) cutSize() int {
	if len(op.args) == 0 {
		return 0
	}
	last := len(op.args) - 1
	size, _ := strconv.Atoi(op.args[last])
	op.args = op.args[:last]
	return max(size, 0)
}

// natsSent records what a NATS client has sent.
func (l *RequestLog) natsSent(now time.Duration, c *observedConn, sent []byte) {
	readNATSOps(&c.sent, sent, func(op natsOp) {
		if len(op.args) == 0 {
			return
		}
		q := c.newRequest(now, op.name)
		switch op.name {
		case "CONNECT":
			var options struct{ Name string }
			_ = json.Unmarshal([]byte(op.rest), &options) // a name is optional
			c.client = cmp.Or(c.client, Clip(options.Name, valueMax), "nats")
			q.Client = c.client
		case "SUB":
			q.Topic = op.args[0]
		case "PUB":
			q.Topic = op.args[0]
			if !strings.HasPrefix(q.Topic, "$JS.") {
				q.Records = 1
				l.keep(&q, payload{bytes: op.body})
			}
			// A pull is answered by messages with their own subjects.
			if len(op.args) > 1 && !strings.Contains(q.Topic, ".CONSUMER.MSG.NEXT.") {
				l.await(now, c, pendingRequest{Request: q, reply: op.args[1]})
				return
			}
		default:
			return
		}
		l.finish(now, q)
	})
}

// natsReceived records what a NATS client has received: responses, messages and errors.
func (l *RequestLog) natsReceived(now time.Duration, c *observedConn, received []byte) {
	readNATSOps(&c.received, received, func(op natsOp) {
		q := c.newRequest(now, op.name)
		switch {
		case op.name == "-ERR":
			q.Error = Clip(strings.Trim(op.rest, "'"), TextMax)
		case op.name == "MSG" && len(op.args) > 0:
			p, isResponse := c.answered(func(p *pendingRequest) bool { return p.reply == op.args[0] })
			status := op.status()
			switch {
			case isResponse:
				q = p.Request
				q.Error = cmp.Or(status, op.apiError())
				if q.Records > 0 {
					q.Detail = Clip(string(op.body), 2*valueMax)
				}
			case status != "": // heartbeats and the ends of pulls
				q.Topic = op.args[0]
				q.Detail = status
			default:
				q.Topic = op.args[0]
				q.Records = 1
				l.keep(&q, payload{bytes: op.body})
			}
		default:
			return
		}
		l.finish(now, q)
	})
}

// status returns the status in a message's header, such as "503"; empty if there is none.
func (op *natsOp) status() string {
	first, _, _ := bytes.Cut(op.header, []byte("\n"))
	return Clip(strings.TrimSpace(strings.TrimPrefix(string(first), "NATS/1.0")), TextMax)
}

// apiError returns the error in a response of JetStream; empty if there is none.
func (op *natsOp) apiError() string {
	var response struct {
		Error struct {
			Code        int `json:"err_code"`
			Description string
		}
	}
	if !bytes.Contains(op.body, []byte(`"error"`)) || json.Unmarshal(op.body, &response) != nil || response.Error.Description == "" {
		return ""
	}
	return fmt.Sprintf("%s (%d)", Clip(response.Error.Description, TextMax), response.Error.Code)
}
