package web

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/transform"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// bodyFormat turns records into the texts of a request.
type bodyFormat struct {
	behavior behavior
	isJSON   bool
	decimals string
	rewrites []rewrite

	prefix, separator, suffix string
	keyPattern                string
	countMax                  int
}

// rewrite replaces all matches of a pattern.
type rewrite struct {
	pattern *regexp.Regexp
	// template is for regexp.Expand. It has keyMark and topicMark in place of ${key} and ${topic}.
	template string
}

// The marks are no UTF-8, so no setting has them.
const keyMark, topicMark = "\xfe", "\xff"

func newBodyFormat(c connect.Config) (f bodyFormat, err error) {
	f = bodyFormat{isJSON: c.Text("request.body.format") == "json", behavior: behaviorOf(c),
		decimals: c.Text("json.decimal.format"), prefix: c.Text("batch.prefix"), separator: c.Text("batch.separator"), suffix: c.Text("batch.suffix"),
		keyPattern: c.Text("batch.key.pattern"), countMax: int(c.Int("batch.max.size"))}
	switch {
	case f.behavior.batchesAsText:
		f.readAivenBatches(c)
	case f.isJSON && c.Bool("batch.json.as.array"):
		f.prefix = "["
		f.separator = ","
		f.suffix = "]"
	}
	f.rewrites, err = parseRewrites(c)
	return f, err
}

func parseRewrites(c connect.Config) (all []rewrite, err error) {
	if c.Text("regex.patterns") == "" {
		return nil, nil
	}
	separator := cmp.Or(c.Text("regex.separator"), "~")
	patterns, replacements := strings.Split(c.Text("regex.patterns"), separator), strings.Split(c.Text("regex.replacements"), separator)
	if len(patterns) != len(replacements) {
		return nil, connect.Invalid("regex.replacements", "it has %d, and regex.patterns has %d", len(replacements), len(patterns))
	}
	for i := range patterns {
		pattern, template, err := transform.Replacement(patterns[i], strings.NewReplacer("${key}", keyMark, "${topic}", topicMark).Replace(replacements[i]))
		if err != nil {
			return nil, connect.Invalid("regex.patterns", "pattern %d or its replacement: %v", i+1, err)
		}
		all = append(all, rewrite{pattern, template})
	}
	return all, nil
}

// apply takes the key as a text, whatever it holds.
func (w rewrite) apply(value []byte, topic, key string) ([]byte, error) {
	const growthMax = 64 << 20
	template := strings.NewReplacer(keyMark, strings.ReplaceAll(key, "$", "$$"), topicMark, topic).Replace(w.template)
	if matchesMax := growthMax / (len(template) + 1); len(value) >= matchesMax && len(w.pattern.FindAllIndex(value, matchesMax)) == matchesMax {
		return nil, errors.New("regex.replacements would add more than 64 MiB to it")
	}
	return w.pattern.ReplaceAll(value, []byte(template)), nil
}

// asText returns strings and bytes as they are.
func (f *bodyFormat) asText(d connect.Data) ([]byte, error) {
	if text, isText := d.Value.(string); isText {
		return []byte(text), nil
	}
	if raw, isBytes := d.Value.([]byte); isBytes && (d.Schema == nil || d.Schema.Name != connect.DecimalName) {
		return raw, nil
	}
	if f.behavior.writesStructText {
		return convert.AppendSinkText(nil, d), nil
	}
	return convert.AppendSinkJSON(nil, d, f.decimals)
}

// encode returns the part of a body for the value of a record.
func (f *bodyFormat) encode(r *connect.Record) (value []byte, err error) {
	if f.isJSON && (f.behavior.quotesJSONText || !isJSONText(r.Value.Value)) {
		value, err = convert.AppendSinkJSON(nil, r.Value, f.decimals)
	} else {
		value, err = f.asText(r.Value)
	}
	if err != nil || f.rewrites == nil {
		return value, err
	}
	var key []byte
	if r.Key.Value != nil {
		key, err = f.asText(r.Key)
	}
	for i := 0; i < len(f.rewrites) && err == nil; i++ {
		value, err = f.rewrites[i].apply(value, r.Topic, string(key))
	}
	return value, err
}

// isJSONText reports whether a value is a string or bytes with a JSON object or array.
func isJSONText(value any) bool {
	raw, _ := value.([]byte)
	if text, isText := value.(string); isText {
		raw = []byte(text)
	}
	start := bytes.TrimSpace(raw)
	return len(start) > 0 && (start[0] == '{' || start[0] == '[') && json.Valid(raw)
}

// urlPart returns the text for ${topic}, ${key}, or a field of the value such as ${order.id}.
func (f *bodyFormat) urlPart(r *connect.Record, name string) (string, error) {
	if name == "topic" {
		return r.Topic, nil
	}
	d, kind := r.Key, "key"
	if name != "key" {
		kind = "field"
		d = r.Value
		for field := range strings.SplitSeq(name, ".") {
			d, _ = d.Field(field)
		}
	}
	part, err := f.asText(d)
	if err == nil && (d.Value == nil || len(part) <= 2 && len(bytes.Trim(part, ".")) == 0) {
		err = fmt.Errorf("${%s} needs a %s that is not null, empty, . or two dots", name, kind)
	}
	return string(part), err
}
