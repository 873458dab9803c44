package main

import (
	"encoding/json"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	schemaformat "github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func newSchema() *cobra.Command {
	c := commandGroup("schema", "Register, compare and delete schemas in a schema registry",
		`  export TROUPE_REGISTRY=localhost:8081
  troupe schema register orders-value order.avsc
  troupe schema check orders-value order.avsc
  troupe schema diff orders-value:1 orders-value:2`,
		newSchemaRegister(), newSchemaRegisterTree(), newSchemaGet(), newSchemaList(), newSchemaDiff(), newSchemaCheck(),
		newSchemaDelete(), newSchemaConfig(), newSchemaCopy())
	c.Long = `Register, compare and delete schemas in a schema registry.

The commands work with any registry that has Confluent's REST API. They connect to no broker: --user, --ca and the other connection
flags apply to the registry. A file of properties can have schema.registry.url, basic.auth.*, bearer.auth.* and schema.registry.ssl.*.

In SUBJECT:VERSION the version is a number or latest. If a subject's own name ends like that, add a colon to it.`
	return c
}

// schemaCommand has the flags of all commands for schemas.
type schemaCommand struct {
	cluster clusterAddress
	registryFlags
	printer
}

// attach adds the flags to a command, and makes it call run.
func (s *schemaCommand) attach(c *cobra.Command, run func(*cobra.Command, []string) error) {
	s.cluster.flag(c)
	s.registryFlags.flag(c, &s.cluster, registryLogin)
	s.printer.flag(c)
	c.RunE = func(c *cobra.Command, args []string) error { return withRegistryRemedy(run(c, args)) }
}

// schemaEntity is a schema in requests and responses of the registry.
type schemaEntity struct {
	Subject    string               `json:"subject,omitempty"`
	Version    int                  `json:"version,omitempty"`
	ID         int32                `json:"id,omitempty"`
	GUID       string               `json:"guid,omitempty"`
	Type       schemaformat.Type    `json:"schemaType,omitempty"` // empty: Avro
	References []sr.SchemaReference `json:"references,omitempty"`
	Metadata   json.RawMessage      `json:"metadata,omitempty"`
	RuleSet    json.RawMessage      `json:"ruleSet,omitempty"`
	Deleted    bool                 `json:"deleted,omitempty"`
	Text       string               `json:"schema,omitempty"`
}
