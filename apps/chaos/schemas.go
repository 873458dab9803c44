package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// schemaTypeOf returns the type for a file's extension; nil if there is none.
func schemaTypeOf(file string) *sr.SchemaType {
	return map[string]*sr.SchemaType{
		".avsc": new(sr.TypeAvro), ".proto": new(sr.TypeProtobuf), ".json": new(sr.TypeJSON),
	}[strings.ToLower(filepath.Ext(file))]
}

// registerSchemas registers the values of --schema, and returns their subjects' schemas. A new
// registry gives them the same IDs in every run, so the input is encoded only once.
func registerSchemas(ctx context.Context, url string, flags []string) (encoders, error) {
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	registry, err := rest.OpenDirect(url, transport)
	if err != nil {
		return nil, err
	}
	all := encoders{}
	for _, flag := range flags {
		subject, file, _ := strings.Cut(flag, "=")
		all[subject], err = registerSchema(ctx, registry, subject, file)
		if err != nil {
			return nil, fmt.Errorf("--schema %s: %w", flag, err)
		}
	}
	return all, nil
}

func registerSchema(ctx context.Context, registry *rest.Client, subject, file string) (*rest.Encoder, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	source := sr.Schema{Schema: strings.TrimPrefix(string(content), "\ufeff"), Type: *schemaTypeOf(file)}
	registered, err := registry.API.CreateSchema(ctx, subject, source)
	if err != nil {
		return nil, registry.Explain(err)
	}
	schema, err := registry.ByVersion(ctx, subject, registered.Version)
	if err != nil {
		return nil, err
	}
	return schema.Encoder("")
}

// encoders are by subject.
type encoders map[string]*rest.Encoder

// parser returns the parser for the input of a topic. No file names its cluster, so bytes with
// the schema ID of another registry are refused.
func (e encoders) parser(topic string) *recordfile.Parser {
	return &recordfile.Parser{Topic: topic, Key: e[topic+"-key"], Value: e[topic+"-value"], Cluster: "chaos",
		Registry: func() (*rest.Client, error) {
			return nil, errors.New("it has a schema: name its file with --schema " + topic + "-value=FILE or " +
				topic + "-key=FILE")
		}}
}
