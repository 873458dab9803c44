package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/refusal"
	"github.com/troupe-broker/troupe/internal/client/squeeze"
)

// recordSender writes records without waiting for earlier ones. It remembers the first failed
// record.
type recordSender struct {
	client *kgo.Client
	// batchBytes is the client's limit. large connects the client for the records beyond it.
	batchBytes int
	large      func() (*kgo.Client, error)
	produce    *produceFlags
	topic      string
	template   kgo.Record
	limits     topicLimits
	screen     *recordfile.Screen
	refusals   refusal.Log
	sent       int
	// keyless counts the lines that lack the separator.
	keyless int

	mu      sync.Mutex
	waiting int           // records without an acknowledgement
	failed  int           // records that are refused
	first   *failedRecord // the first of them in the input
	// invalid has the origins of the records that have failed in the partition of the first, if that
	// is invalid. They begin with those of the refused batch.
	invalid []recordfile.Origin
}

// failedRecord is a record that was not written.
type failedRecord struct {
	from      recordfile.Origin
	before    int // the number of records before it in the input
	partition int32
	err       error
}

// A batch of lines has at most batchBytesMax bytes, whatever the topic allows. The client does not
// support batches below batchBytesMin.
const (
	batchBytesMin = 512
	batchBytesMax = 64 << 20
)

// run writes all records. It returns when all are acknowledged or one is refused.
func (s *recordSender) run(ctx context.Context, options []kgo.Opt, in io.Reader, files []string) (err error) {
	s.limits, err = s.produce.topicLimits(ctx, s.topic)
	if err != nil {
		return err
	}
	s.screen = recordfile.NewScreen(s.limits.settings)
	s.screen.IsImport = s.produce.json
	if s.produce.acks != "0" {
		probe, err := s.produce.newClient(kgo.DisableClientMetrics()) // it connects to nobody
		if err != nil {
			return err
		}
		options = append(options, s.refusals.Options(probe)...)
		probe.Close()
	}
	limit := s.limits.batchBytes
	if s.produce.compression == "none" { // a longer record may fit a segment when it is compressed
		limit = int32(s.limits.storedBytes())
	}
	s.batchBytes = int(min(max(limit, batchBytesMin), batchBytesMax))
	options = append(options, kgo.ProducerBatchMaxBytes(int32(s.batchBytes)))
	s.large = sync.OnceValues(func() (*kgo.Client, error) {
		large, err := s.produce.dial(ctx, slices.Concat(options, squeeze.Unlimited(),
			[]kgo.Opt{kgo.WithCompressor(s.compressor())})...)
		if err == nil {
			context.AfterFunc(ctx, large.Close)
		}
		return large, err
	})
	s.client, err = s.produce.dial(ctx, options...)
	if err != nil {
		return err
	}
	defer s.client.Close()
	err = s.all(ctx, in, files)
	if err == nil && s.sent <= s.produce.skip {
		err = s.produce.encoder.register(&kgo.Record{}) // no record has contradicted the schemas
	}
	err = errors.Join(err, s.client.Flush(ctx))
	s.explainPolicy(ctx)
	return err
}

// compressor returns the compressor for large records. Lines are compressed only on request.
func (s *recordSender) compressor() squeeze.Compressor {
	if s.produce.compression == "none" && !s.produce.json {
		return squeeze.Compressor{BatchBytes: math.MaxInt}
	}
	usual, _ := kgo.DefaultCompressor(codecs[s.produce.compression]) // all these codecs are valid
	return squeeze.Compressor{BatchBytes: int(s.limits.storedBytes()), Usual: usual}
}

// explainPolicy names the mirror, the stream or the limit for which the broker has refused a
// record. franz-go passes on only the code.
func (s *recordSender) explainPolicy(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first == nil || !errors.Is(s.first.err, kerr.PolicyViolation) {
		return
	}
	if err := refuseCopies(ctx, s.client, "write to it", s.topic); err != nil {
		s.first.err = fmt.Errorf("%w (%s)", err, kerr.PolicyViolation.Message)
		return
	}
	if reason := s.refusals.Policy(s.topic); reason != "" {
		s.first.err = fault.WithBrokerMessage(kerr.PolicyViolation, reason)
		return
	}
	valid, _ := kadm.NewClient(s.client).ValidateCreateTopics(ctx, -1, -1, nil, s.topic)
	if r := valid[s.topic]; errors.Is(r.Err, kerr.PolicyViolation) {
		s.first.err = fault.WithBrokerMessage(r.Err, r.ErrMessage)
	}
}

// result returns the error of the command. err is the result of run.
func (s *recordSender) result(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.first != nil && s.produce.dryRun:
		return fmt.Errorf("%s: %v would not be written: %w", s.topic, s.first.from, s.first.err)
	case s.first != nil:
		advice := fmt.Sprintf("Records sent: %d. Any further input was not read.", s.sent-s.failed)
		if s.first.before > 0 {
			advice += fmt.Sprintf(" --skip %d continues there.", s.first.before)
		}
		if later := s.sent - s.failed - s.first.before; later > 0 {
			advice += fmt.Sprintf(" %d of them come after that record, and a second run writes them again.", later)
		}
		return withAdvice(fmt.Errorf("%s: %d records were not written, the first from %v: %w",
			s.topic, s.failed, s.first.from, s.explainInvalid()), advice)
	case err != nil && s.waiting > 0:
		return fmt.Errorf("%s: %w; %d records are not acknowledged", s.topic, err, s.waiting)
	}
	return err
}

func (s *recordSender) all(ctx context.Context, in io.Reader, files []string) error {
	if s.produce.json {
		return s.importJSON(ctx, in, files)
	}
	if len(files) == 0 {
		return s.input(ctx, in, "")
	}
	for _, path := range files {
		if err := s.file(ctx, path); err != nil || s.refused() {
			return err
		}
	}
	return nil
}

func (s *recordSender) file(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return s.input(ctx, f, path)
}

func (s *recordSender) input(ctx context.Context, in io.Reader, name string) error {
	if s.produce.whole {
		content, err := io.ReadAll(in)
		if err != nil {
			return err
		}
		r := s.template
		r.Value = content
		return s.encodeAndSend(ctx, &r, recordfile.Origin{File: name})
	}
	for lines := recordfile.NewLineReader(in); !s.refused(); {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		isJSON := s.produce.encoder.isOn()
		if isJSON && errors.Is(err, recordfile.ErrUTF16) {
			err = errSaveAsUTF8
		}
		if err != nil {
			return fmt.Errorf("%v: %w", recordfile.Origin{File: name}, err)
		}
		if isJSON && len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		r, from := s.record(line), recordfile.Origin{File: name, Line: lines.Line}
		if sep := s.produce.separator; sep != "" && r.Key == nil {
			if s.sent == 0 && strings.ContainsFunc(sep, isInWord) { // in kcat, -k is the key
				return fmt.Errorf("%v lacks the --key-separator %s: for the key of every record, write --record-key", from, sep)
			}
			s.keyless++
		}
		if err := s.encodeAndSend(ctx, r, from); err != nil {
			return err
		}
	}
	return nil
}

func isInWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

func (s *recordSender) encodeAndSend(ctx context.Context, r *kgo.Record, from recordfile.Origin) error {
	err := s.produce.decodeBase64(&r.Key, &r.Value)
	if err == nil {
		err = s.produce.encoder.encode(r)
	}
	if err != nil {
		return s.badInput(from, err)
	}
	s.send(ctx, r, from)
	return nil
}

// badInput adds the place of a record, and how many were sent, to its error.
func (s *recordSender) badInput(from recordfile.Origin, err error) error {
	err = fmt.Errorf("%v: %w", from, err)
	if s.produce.dryRun {
		return err
	}
	advice := fmt.Sprintf("Records sent before it: %d. Nothing after it is sent.", s.sent)
	if s.sent > 0 {
		advice += fmt.Sprintf(" --skip %d continues there.", s.sent)
	}
	return withAdvice(err, advice)
}

// record converts a line to a record.
func (s *recordSender) record(line []byte) *kgo.Record {
	r := s.template
	r.Value = line
	if sep := s.produce.separator; sep != "" {
		if key, value, ok := s.produce.encoder.cutKey(line, []byte(sep)); ok {
			r.Key = key
			r.Value = value
		}
	}
	if null := s.produce.null; null != "" && string(r.Value) == null {
		r.Value = nil
	}
	return &r
}

func (s *recordSender) refused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.first != nil
}

func (s *recordSender) send(ctx context.Context, r *kgo.Record, from recordfile.Origin) {
	if s.sent++; s.sent <= s.produce.skip {
		return
	}
	s.mu.Lock()
	s.waiting++
	s.mu.Unlock()
	s.produce.wait.begin()
	before := s.sent - 1
	done := func(r *kgo.Record, err error) {
		// After the command has given up it is unknown whether the record was written.
		if ctx.Err() == nil {
			s.recordDone(failedRecord{from, before, r.Partition, err}, r)
		}
	}
	isLarge := squeeze.SizeOf(r) > s.batchBytes
	err := s.foresee(r, isLarge)
	if err == nil {
		err = s.produce.encoder.register(r)
	}
	switch {
	case err != nil, s.produce.dryRun:
		done(r, err)
	case isLarge, s.screen.IsRisky(r, time.Now()):
		done(r, s.sendAlone(ctx, r, isLarge))
	default:
		s.client.Produce(ctx, r, done)
	}
}

// foresee returns a certain refusal, or a likely one if no response of a broker would report it.
func (s *recordSender) foresee(r *kgo.Record, isLarge bool) error {
	switch {
	case s.limits.keyRequired && r.Key == nil:
		return errNoKey
	case !s.produce.dryRun && s.produce.acks != "0":
		return nil
	case isLarge && !s.compressor().MayFit(r, int(s.limits.storedBytes())):
		return kerr.MessageTooLarge
	}
	return s.screen.Foresee(r, time.Now())
}

// sendAlone writes a record that the broker may refuse. It waits for the records before it, and for
// its own result, so that exactly the earlier records are written after a refusal.
func (s *recordSender) sendAlone(ctx context.Context, r *kgo.Record, isLarge bool) (err error) {
	client := s.client
	if isLarge {
		client, err = s.large()
	}
	if err := cmp.Or(err, s.client.Flush(ctx)); err != nil {
		return err
	}
	if s.refused() {
		return errors.New("an earlier record was refused")
	}
	return client.ProduceSync(ctx, r).FirstErr()
}

// recordDone counts the result of a record, whose error is nil if it is written.
func (s *recordSender) recordDone(result failedRecord, r *kgo.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	s.produce.wait.arrived(s.waiting > 0)
	if result.err == nil {
		return
	}
	s.failed++
	if s.first == nil || result.before < s.first.before {
		s.first = &failedRecord{result.from, result.before, result.partition, s.explain(r, result.err)}
		s.invalid = nil
	}
	if r.Partition == s.first.partition && errors.Is(result.err, kerr.InvalidRecord) {
		s.invalid = append(s.invalid, result.from)
	}
}

// explainInvalid returns the first error, for INVALID_RECORD with the broker's reason and a remedy.
func (s *recordSender) explainInvalid() error {
	if !errors.Is(s.first.err, kerr.InvalidRecord) {
		return s.first.err
	}
	refused := s.refusals.First(s.topic, s.first.partition)
	culprit := "their batch"
	if refused.Index >= 0 && refused.Index < len(s.invalid) {
		culprit = s.invalid[refused.Index].String()
	}
	if refused.Index == 0 {
		culprit = "it"
	}
	remedy := fmt.Sprintf("'troupe topic describe %s' shows the topic's settings.", s.topic)
	if strings.Contains(strings.ToLower(refused.Reason), "schema") {
		remedy = fmt.Sprintf("The topic checks records against schemas: see 'troupe schema get %s-value'. "+
			"--schema %[1]s-value encodes JSON lines for it, and --key-schema %[1]s-key their keys.", s.topic)
	}
	return fmt.Errorf("the broker has refused %s: %s (%s)\n%s",
		culprit, cmp.Or(refused.Reason, "it gives no reason"), kerr.InvalidRecord.Message, remedy)
}

var errNoKey = errors.New("the topic has cleanup.policy=compact, which requires a key for each record: set --key-separator, or the field key with --json")

// explain adds the setting because of which a broker has refused a record.
func (s *recordSender) explain(r *kgo.Record, err error) error {
	switch {
	case errors.Is(err, kerr.RecordListTooLarge), errors.Is(err, kerr.MessageTooLarge) && s.limits.segmentBytes < int64(s.limits.batchBytes):
		return fmt.Errorf("its batch is larger than the topic's segment.bytes: raise it with 'troupe topic alter %s --config segment.bytes=N' (%w)",
			s.topic, err)
	case errors.Is(err, kerr.MessageTooLarge):
		what := fmt.Sprintf("its %d bytes", len(r.Key)+len(r.Value))
		if len(r.Key)+len(r.Value) < int(s.limits.batchBytes) {
			what = "the batch that it is in"
		}
		return fmt.Errorf("%s: more than the topic's max.message.bytes=%d: raise it with 'troupe topic alter %s --config max.message.bytes=N' (%w)",
			what, s.limits.batchBytes, s.topic, err)
	case errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("its time is further away than message.timestamp.before.max.ms and message.timestamp.after.max.ms allow (%w)", err)
	case errors.Is(err, kerr.NotEnoughReplicas):
		return fmt.Errorf("fewer replicas are in sync than min.insync.replicas or min.insync.racks asks for: see 'troupe topic describe %s' (%w)", s.topic, err)
	}
	return err
}
