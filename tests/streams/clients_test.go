//go:build integration

package streams

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// connect connects a NATS client that reconnects for as long as it takes.
func connect(urls string) (js jetstream.JetStream, closeConn func(), err error) {
	conn, err := nats.Connect(urls, nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond))
	if err != nil {
		return nil, nil, err
	}
	js, err = jetstream.New(conn)
	return js, conn.Close, err
}

// natsClient is the client for Go, with an ordered consumer.
func natsClient(urls string) client {
	const name = "go"
	write := func(ctx context.Context, acked func(message)) error {
		js, closeConn, err := connect(urls)
		if err != nil {
			return err
		}
		defer closeConn()
		for i := range count {
			payload := fmt.Sprintf("%s %d", name, i)
			ack, err := publish(ctx, js, topic+"."+name, payload)
			if err != nil {
				return err
			}
			acked(message{ack.Sequence, payload})
			time.Sleep(pause)
		}
		return nil
	}
	read := func(ctx context.Context) (all []message, err error) {
		js, closeConn, err := connect(urls)
		if err != nil {
			return nil, err
		}
		defer closeConn()
		consumer, err := js.OrderedConsumer(ctx, topic, jetstream.OrderedConsumerConfig{})
		if err != nil {
			return nil, err
		}
		messages, err := consumer.Messages()
		if err != nil {
			return nil, err
		}
		defer messages.Stop()
		for {
			m, err := messages.Next(jetstream.NextContext(ctx))
			if err != nil {
				return all, err
			}
			place, err := m.Metadata()
			if err != nil {
				return all, err
			}
			all = append(all, message{place.Sequence.Stream, string(m.Data())})
			if place.NumPending == 0 {
				return all, nil
			}
		}
	}
	return client{name, write, read}
}

// publish repeats a message with the same id until it is acknowledged.
func publish(ctx context.Context, js jetstream.JetStream, subject, payload string) (*jetstream.PubAck, error) {
	for {
		once, done := context.WithTimeout(ctx, time.Second)
		ack, err := js.Publish(once, subject, []byte(payload), jetstream.WithMsgID(payload))
		done()
		if err == nil || ctx.Err() != nil {
			return ack, err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// kafkaClient is the Kafka client. readTopic reads the topic to its end.
func kafkaClient(producer *kgo.Client, readTopic func() []*kgo.Record) client {
	const name = "kafka"
	write := func(ctx context.Context, acked func(message)) error {
		for i := range count {
			payload := fmt.Sprintf("%s %d", name, i)
			r, err := producer.ProduceSync(ctx, &kgo.Record{Key: []byte(name), Value: []byte(payload)}).First()
			if err != nil {
				return err
			}
			acked(message{uint64(r.Offset + 1), payload})
			time.Sleep(pause)
		}
		return nil
	}
	read := func(context.Context) (all []message, err error) {
		for _, r := range readTopic() {
			all = append(all, message{uint64(r.Offset + 1), string(r.Value)})
		}
		return all, nil
	}
	return client{name, write, read}
}

// program is a client in another language. Its command gets "write URLS TOPIC COUNT PAUSE", with
// the pause in milliseconds, or "read URLS TOPIC". It prints "SEQUENCE PAYLOAD" for each message.
func program(name, urls string, env []string, command ...string) client {
	run := func(ctx context.Context, each func(message), args ...string) error {
		cmd := exec.CommandContext(ctx, command[0], append(command[1:], args...)...)
		cmd.Env = append(os.Environ(), env...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		var log bytes.Buffer
		cmd.Stderr = &log
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return fmt.Errorf("%w: tests/streams/run installs what the test needs", err)
		}
		for lines := bufio.NewScanner(out); lines.Scan(); {
			sequence, payload, _ := strings.Cut(lines.Text(), " ")
			n, err := strconv.ParseUint(sequence, 10, 64)
			if err != nil {
				fmt.Fprintln(&log, lines.Text())
				continue
			}
			each(message{n, payload})
		}
		err = cmd.Wait()
		if err != nil {
			return fmt.Errorf("%w: %s", errors.Join(err, ctx.Err()), log.Bytes()[max(0, log.Len()-500):])
		}
		return nil
	}
	write := func(ctx context.Context, acked func(message)) error {
		return run(ctx, acked, "write", urls, topic, fmt.Sprint(count), fmt.Sprint(pause.Milliseconds()))
	}
	read := func(ctx context.Context) (all []message, err error) {
		err = run(ctx, func(m message) { all = append(all, m) }, "read", urls, topic)
		return all, err
	}
	return client{name, write, read}
}
