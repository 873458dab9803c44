package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// payloadBytesMax bounds the request in a report, since each record of a batch gets one.
const payloadBytesMax = 16 << 10

func reporterSettings() []connect.Setting {
	all := []connect.Setting{
		{Name: "report.errors.as", Default: "error_string", Choices: []string{"error_string", "http_response"},
			Doc: "The value of an error report: a description, or the body of the response."},
		{Name: "reporter.bootstrap.servers", IsIgnored: true},
		// Reports are written by the worker's own client.
		{Name: "reporter.admin.*", Kind: connect.Password, IsIgnored: true},
		{Name: "reporter.producer.*", Kind: connect.Password, IsIgnored: true},
	}
	for _, kind := range [...]string{"result", "error"} {
		prefix := "reporter." + kind + ".topic."
		all = append(all, connect.Setting{Name: prefix + "name", Doc: "The topic for each record's " + kind + ". It can have ${connector}."},
			connect.Setting{Name: prefix + "partitions", Kind: connect.Integer, Default: "1", Min: -1, Max: math.MaxInt32, Doc: "Those of a new topic."},
			connect.Setting{Name: prefix + "replication.factor", Kind: connect.Integer, Min: -1, Max: math.MaxInt16, Doc: "That of a new topic."})
		for _, name := range [...]string{prefix + "key.format", prefix + "value.format"} {
			all = append(all, connect.Setting{Name: name, Default: "json", Choices: []string{"json", "string"}, Doc: "With json, a text is quoted."},
				connect.Setting{Name: name + ".schemas.enable", Kind: connect.Boolean, Default: "false", Doc: "Puts JSON into an envelope."})
			all = append(all, connect.Ignored(name+".schemas.cache.size", name+".decimal.format")...)
		}
	}
	return all
}

// reporter describes the records in a topic of results or of errors. It is off without a name.
type reporter struct {
	connect.NewTopic
	key, value reportFormat
}

type reportFormat struct{ isJSON, hasEnvelope bool }

func newReporter(t *connect.Task, kind string) (reporter, error) {
	c, prefix := t.Config, "reporter."+kind+".topic."
	formatOf := func(name string) reportFormat {
		return reportFormat{c.Text(prefix+name) == "json", c.Bool(prefix + name + ".schemas.enable")}
	}
	name := strings.ReplaceAll(strings.TrimSpace(c.Text(prefix+"name")), "${connector}", t.Name)
	r := reporter{connect.NewTopic{Name: name, Partitions: int32(c.Int(prefix + "partitions")), Replicas: int16(c.Int(prefix + "replication.factor"))},
		formatOf("key.format"), formatOf("value.format")}
	// The framework reports an invalid expression.
	isRead, _ := regexp.MatchString("^(?:"+c.Text("topics.regex")+")$", name)
	switch {
	case name == "":
	case !regexp.MustCompile(`^[\w.-]{1,249}$`).MatchString(name):
		return r, connect.Invalid(prefix+"name", "%.60q is no name of a topic: use letters, digits, dots, hyphens and underscores", name)
	case isRead || slices.Contains(c.List("topics"), name):
		return r, connect.Invalid(prefix+"name", "the connector would read its own reports in %s: choose another topic, or an empty name", name)
	}
	return r, nil
}

func (f reportFormat) encode(content string) []byte {
	if !f.isJSON {
		return []byte(content)
	}
	// Valid UTF-8 cannot fail.
	quoted, _ := convert.AppendJSON(nil, connect.String(strings.ToValidUTF8(content, "\uFFFD")))
	if f.hasEnvelope {
		return fmt.Appendf(nil, `{"schema":{"type":"string","optional":true},"payload":%s}`, quoted)
	}
	return quoted
}

func (s *sink) reportResult(ctx context.Context, batch []item, answer response) error {
	if s.results.Name == "" {
		return nil
	}
	return s.publish(ctx, &s.results, batch, string(answer.body), cutHeader(answer))
}

func cutHeader(answer response) []connect.Header {
	if !answer.isCut {
		return nil
	}
	return []connect.Header{header("response_truncated", true)}
}

// header returns one with the text of a value, which can be nil.
func header(name string, value any) connect.Header {
	if value == nil {
		return connect.Header{Key: name}
	}
	return connect.Header{Key: name, Value: fmt.Append([]byte{}, value)}
}

// reportFailure writes the headers and the description of Confluent's connector.
func (s *sink) reportFailure(ctx context.Context, batch []item, body []byte, cause error) error {
	if s.failures.Name == "" {
		return nil
	}
	var answer response
	var status, reason, content, message any
	if failure, ok := errors.AsType[*requestError](cause); ok && failure.status != 0 {
		answer = failure.response
		status = answer.status
		reason = http.StatusText(answer.status)
		content = s.hideCredentials(string(answer.body))
	} else {
		message = cause.Error()
	}
	origin, orNull := s.base.Scheme+"://"+s.base.Host, func(v any) any { return cmp.Or[any](v, "null") }
	value, hasResponse := content.(string)
	if !hasResponse || s.Config.Text("report.errors.as") == "error_string" {
		value = fmt.Sprintf("Retry time lapsed, unable to process HTTP request. HTTP Response code: %v, Reason phrase: %v, Url: %s, "+
			"Response content: %v, Exception: null, Error message: %v", orNull(status), orNull(reason), origin, orNull(content), orNull(message))
	}
	s.setProgress(batch[0].record.From, batch[0].record.Offset) // a task that fails then commits too
	return s.publish(ctx, &s.failures, batch, value, append([]connect.Header{header("error_message", message), header("exception", nil),
		header("response_content", content), header("status_code", status), header("payload", text.Clip(string(body), payloadBytesMax)),
		header("reason_phrase", reason), header("url", origin)}, cutHeader(answer)...))
}

// publish writes a report for each record. They are committed together with the offsets.
func (s *sink) publish(ctx context.Context, to *reporter, batch []item, content string, further []connect.Header) error {
	value := to.value.encode(content)
	for _, it := range batch {
		r := it.record
		var key []byte
		if plain, err := s.body.asText(r.Key); err == nil && r.Key.Value != nil {
			key = to.key.encode(string(plain))
		}
		headers := append([]connect.Header{header("input_record_offset", r.Offset), header("input_record_timestamp", r.Time.UnixMilli()),
			header("input_record_partition", r.From.Number), header("input_record_topic", r.From.Topic)}, further...)
		if err := s.Publish(ctx, to.NewTopic, key, value, headers); err != nil {
			return fmt.Errorf("writing a report to %s: %w", to.Name, err)
		}
	}
	return nil
}
