package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// NewValidator returns what a node's connections and streams share to validate records. count gets
// those that are refused.
func NewValidator(config *Config, parser subjects.Parser, count func(why validation.Outcome, records int)) *validation.Validator {
	return &validation.Validator{Schemas: &parsedVersions{parser: parser}, Restricted: access.NewPolicy(config.Layers()) != nil, Count: count}
}

// validationTimeMax limits the validation of one request, or of a stream's next messages. A node
// that stops still finishes ordinary ones, since their producers may not wait for a response.
const (
	validationTimeMax     = 15 * time.Second
	lastValidationTimeMax = time.Second
)

func (n *Node) isValidationOverdue(began time.Time) bool {
	took := time.Since(began)
	return took > validationTimeMax || took > lastValidationTimeMax && n.closing.Load()
}

var schemaRefusedDesc = prometheus.NewDesc("troupe_schema_refused_records_total",
	"Records of Kafka and NATS clients that schema validation has refused, with the others of their batches: "+
		"as invalid, or because the registry was unavailable or the check took too long.", []string{"reason"}, nil)

// schemaRefusals counts the records that validation has refused.
type schemaRefusals struct{ invalid, unavailable atomic.Int64 }

func (r *schemaRefusals) count(why validation.Outcome, records int) {
	if why == validation.Unavailable {
		r.unavailable.Add(int64(records))
	} else {
		r.invalid.Add(int64(records))
	}
}

// Describe implements prometheus.Collector.
func (r *schemaRefusals) Describe(to chan<- *prometheus.Desc) { to <- schemaRefusedDesc }

// Collect implements prometheus.Collector.
func (r *schemaRefusals) Collect(to chan<- prometheus.Metric) {
	to <- prometheus.MustNewConstMetric(schemaRefusedDesc, prometheus.CounterValue, float64(r.invalid.Load()), "invalid")
	to <- prometheus.MustNewConstMetric(schemaRefusedDesc, prometheus.CounterValue, float64(r.unavailable.Load()), "unavailable")
}

// parsedVersionsBytesMax limits what parsedVersions keeps. The parser's cache mostly has the same.
const parsedVersionsBytesMax = 16 << 20

// parsedVersions keeps the schemas of one catalog by their versions. The parser's cache would hash
// a schema's text for every batch.
type parsedVersions struct {
	parser subjects.Parser

	mu      sync.RWMutex
	catalog *catalog.Catalog
	schemas map[*catalog.Version]format.Schema
	bytes   int
}

// Kept implements validation.Schemas. In another catalog the references may be to other texts.
func (p *parsedVersions) Kept(c *catalog.Catalog, v *catalog.Version) format.Schema {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if c != p.catalog {
		return nil
	}
	return p.schemas[v]
}

// Parse implements validation.Schemas.
func (p *parsedVersions) Parse(c *catalog.Catalog, v *catalog.Version) (format.Schema, error) {
	schema, err := subjects.Rules{Catalog: c, Parser: p.parser}.Parse(v)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if c != p.catalog || p.bytes+schema.Size() > parsedVersionsBytesMax {
		p.catalog = c
		p.schemas = map[*catalog.Version]format.Schema{}
		p.bytes = 0
	}
	p.schemas[v] = schema
	p.bytes += schema.Size()
	return schema, nil
}
