package records

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/refusal"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// produceTimeout is how long the acknowledgement of a record may take.
const produceTimeout = 20 * time.Second

// production is a record that waits for its confirmation.
type production struct {
	topic   string
	topicID [16]byte
	// partition is -1 for the partitioner's choice.
	partition  int32
	key, value inputPart
	headers    []kgo.RecordHeader
}

func planProduce(r *web.Request) (*web.Change, error) {
	described, err := describeWritable(r)
	if err != nil {
		return nil, err
	}
	p := &production{topic: r.Value("topic"), topicID: described.ID}
	partition, err := r.Number("to", -1, 0, int64(len(described.Leaders)-1))
	if err != nil {
		return nil, web.Invalid("The partition is %q: write a number from 0 to %d, or nothing.",
			text.Clip(r.Typed("to"), 40), len(described.Leaders)-1)
	}
	p.partition = int32(partition)
	p.key, err = readPart(r, decode.Key)
	if err == nil {
		p.value, err = readPart(r, decode.Value)
	}
	if err == nil {
		p.headers, err = readHeaders(r)
	}
	if err != nil {
		return nil, err
	}
	if len(p.key.stored)+len(p.value.stored) > web.BodyMax {
		return nil, web.Invalid("The record is larger than %s. Use troupe produce.", text.Bytes(web.BodyMax))
	}
	change := &web.Change{Question: "Produce a record to " + p.topic + "?", Lead: "Consumers receive it immediately. This cannot be undone.",
		Preview: []web.Block{p.facts()}, Commands: []text.Command{p.command(r)}, Button: "Produce record",
		Back: web.RecordsURL(p.topic), Do: p.do}
	if p.value.stored == nil {
		change.Question = "Produce a tombstone to " + p.topic + "?"
		change.Lead = "In a compacted topic it deletes the records with its key."
	}
	return change, nil
}

func (p *production) facts() web.Facts {
	describe := func(part inputPart) web.Cell {
		if part.stored == nil {
			return web.Muted("null")
		}
		d := decode.Decoded{Format: decode.Hex, Data: part.given}
		if decode.IsText(part.given) {
			d.Format = decode.Text
		}
		shown, note := newPreview(d), text.Bytes(len(part.stored))
		if part.schema != "" {
			note += ", by " + part.schema
		}
		return web.Text(shown.Text + shown.Mark).WithNote(note)
	}
	partition := web.ID(p.partition)
	if p.partition < 0 && p.key.stored == nil {
		partition = web.Text("any")
	} else if p.partition < 0 {
		partition = web.Text("by the key")
	}
	return web.Facts{Items: []web.Fact{{Label: "Key", Value: describe(p.key)}, {Label: "Value", Value: describe(p.value)},
		{Label: "Headers", Value: web.Count(len(p.headers))}, {Label: "Partition", Value: partition}}}
}

// command returns the command that writes the same bytes. Only base64 gets all bytes past a shell.
func (p *production) command(r *web.Request) text.Command {
	isBinary := func(data []byte) bool { return !decode.IsText(data) }
	hasBinary := isBinary(p.key.given) || isBinary(p.value.given) ||
		slices.ContainsFunc(p.headers, func(h kgo.RecordHeader) bool { return h.Value == nil || isBinary(h.Value) })
	word := func(data []byte) string { return string(data) }
	c := r.Command("produce", []string{p.topic})
	if hasBinary {
		word = base64.StdEncoding.EncodeToString
		c = c.With("--base64")
	}
	c.Input = word(p.value.given)
	switch {
	case p.value.given == nil:
		c.Input = "NULL"
		c = c.With("--null", "NULL")
	case c.Input == "":
		c.Args = append(c.Args, "/dev/null")
		fallthrough
	default:
		c = c.With("--whole")
	}
	if p.key.given != nil {
		c = c.With("--record-key", word(p.key.given))
	}
	for _, h := range p.headers {
		if h.Value == nil {
			c = c.With("--header", h.Key)
		} else {
			c = c.With("--header", h.Key+"="+word(h.Value))
		}
	}
	if p.partition >= 0 {
		c = c.With("--partition", strconv.Itoa(int(p.partition)))
	}
	return p.withSchemas(c, r.User.RegistryFlags)
}

func (p *production) withSchemas(c text.Command, registryFlags []string) text.Command {
	if p.key.schema != "" {
		c = c.With("--key-schema", p.key.schema)
	}
	if p.value.schema != "" {
		c = c.With("--schema", p.value.schema)
	}
	// The command logs in to the registry as it does to the brokers.
	if at := slices.Index(registryFlags, "--registry"); at >= 0 && p.key.schema+p.value.schema != "" {
		c = c.With(registryFlags[at : at+2]...)
	}
	return c
}

// checkSameTopic fails unless a topic still has the ID that it had at the question.
func checkSameTopic(r *web.Request, topic string, id [16]byte) error {
	now, err := read.Describe(r.Context(), r.User.Kafka, topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || err == nil && now.ID != id {
		return web.Stale("The topic " + topic + " was deleted, or deleted and created again.")
	}
	return err
}

func (p *production) do(r *web.Request) (web.Done, error) {
	if err := checkSameTopic(r, p.topic, p.topicID); err != nil {
		return web.Done{}, err
	}
	var refusals refusal.Log
	options := slices.Concat(r.User.Kafka.Opts(), refusals.Options(r.User.Kafka), []kgo.Opt{kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2 * web.BodyMax)})
	if p.partition >= 0 {
		options = append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return web.Done{}, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(r.Context(), produceTimeout)
	defer cancel()
	record := &kgo.Record{Topic: p.topic, Partition: p.partition, Key: p.key.stored, Value: p.value.stored, Headers: p.headers}
	result := make(chan error, 1)
	client.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err = <-result:
	case <-ctx.Done():
		return web.Done{}, web.Errorf(http.StatusServiceUnavailable,
			"No broker has acknowledged the record in %s. It may have been written: look before you produce it again.",
			text.Duration(produceTimeout))
	}
	switch {
	case errors.Is(err, kerr.InvalidRecord):
		reason := cmp.Or(refusals.First(p.topic, record.Partition).Reason, "it gives no reason")
		return web.Done{}, web.Invalid("The broker has refused the record: %s.", reason)
	case errors.Is(err, kerr.PolicyViolation):
		return web.Done{}, web.Errorf(http.StatusConflict, "The broker takes no records for %s now. A mirror's copy is read-only until it is promoted.", p.topic)
	case errors.Is(err, kerr.MessageTooLarge):
		return web.Done{}, web.Invalid("The record is larger than the topic's max.message.bytes.")
	case err != nil:
		return web.Done{}, err
	}
	return web.Done{Message: fmt.Sprintf("The record has offset %s of partition %d.", text.Count(record.Offset), record.Partition),
		URL: web.RecordsURL(p.topic)}, nil
}
