package records

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// inputPart is a key or a value from the form.
type inputPart struct {
	// stored is what the record gets, and given what the command gets: JSON if there is a schema.
	stored, given []byte
	// schema is like SUBJECT:VERSION, or empty.
	schema string
}

func readPart(r *web.Request, part decode.Part) (p inputPart, err error) {
	written, notation := r.Lines("new-"+part.String()), r.Value(part.String()+"-as")
	isText := notation == "" || notation == asText || notation == asJSON || notation == asSchema
	if notation == asNull || part == decode.Key && written == "" && isText {
		return p, nil
	}
	if notation == asJSON || notation == asSchema {
		written = strings.TrimSpace(strings.TrimPrefix(written, "\ufeff"))
		err = checkJSON(written)
	}
	if err == nil && notation == asSchema {
		p.given = []byte(written)
		p.stored, p.schema, err = encodeBySchema(r, part, written)
	} else if err == nil {
		p.stored, err = parseBytes(written, notation)
		p.given = p.stored
	}
	if err != nil {
		return p, web.Invalid("The %s %s.", part, strings.TrimSuffix(err.Error(), "."))
	}
	return p, nil
}

func checkJSON(written string) error {
	err := json.Unmarshal([]byte(written), new(json.RawMessage))
	if fault, ok := errors.AsType[*json.SyntaxError](err); ok {
		before := written[:text.JSONFault(written, fault)]
		return fmt.Errorf("is not JSON at line %d, column %d: %w",
			strings.Count(before, "\n")+1, len(before)-strings.LastIndex(before, "\n"), err)
	}
	return err
}

// parseBytes never returns nil without an error.
func parseBytes(written, notation string) (data []byte, err error) {
	digits := strings.Join(strings.Fields(written), "")
	switch notation {
	case "", asText, asJSON:
		data = []byte(written)
	case asHex:
		data, err = hex.DecodeString(strings.TrimPrefix(digits, "0x"))
	case asBase64:
		data, err = base64.RawStdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(digits, "=")))
	default:
		return nil, errors.New("has no known notation")
	}
	if err != nil {
		return nil, fmt.Errorf("is not %s: %w", notation, err)
	}
	return append([]byte{}, data...), nil
}

func subjectOf(r *web.Request, part decode.Part) string {
	return r.Value("topic") + "-" + part.String()
}

func latestSchema(r *web.Request, part decode.Part) (*rest.Schema, error) {
	registry, err := r.User.Registry()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
	defer cancel()
	return registry.ByVersion(ctx, subjectOf(r, part), rest.Latest)
}

func encodeBySchema(r *web.Request, part decode.Part, written string) (data []byte, version string, err error) {
	schema, err := latestSchema(r, part)
	if err != nil {
		return nil, "", fmt.Errorf("needs the subject %s: %w", subjectOf(r, part), err)
	}
	encoder, err := schema.Encoder("")
	if err == nil {
		data, err = encoder.Encode([]byte(written))
	}
	if err != nil {
		return nil, "", fmt.Errorf("does not fit version %d of %s: %w", schema.Version, subjectOf(r, part), err)
	}
	return data, fmt.Sprintf("%s:%d", subjectOf(r, part), schema.Version), nil
}

// inputHeadersMax limits the headers of the form.
const inputHeadersMax = 1000

func readHeaders(r *web.Request) (headers []kgo.RecordHeader, err error) {
	for line := range strings.SplitSeq(r.Lines("headers"), "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, written, hasValue := strings.Cut(line, "=")
		h := kgo.RecordHeader{Key: strings.TrimSpace(name)}
		if hasValue {
			h.Value, err = parseBytes(written, r.Value("headers-as"))
		}
		switch {
		case err != nil:
			return nil, web.Invalid("The header %q %v.", text.Clip(h.Key, 40), err)
		case h.Key == "" || !decode.IsText([]byte(h.Key)) || !hasValue && strings.Contains(name, ": "):
			return nil, web.Invalid("A header is %q: write name=value.", text.Clip(line, 40))
		case len(headers) == inputHeadersMax:
			return nil, web.Invalid("There are more than %s headers.", text.Count(inputHeadersMax))
		}
		headers = append(headers, h)
	}
	return headers, nil
}
