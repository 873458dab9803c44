package node

import (
	"fmt"

	"github.com/troupe-broker/troupe/sdk/properties"
)

// readProperties reads Kafka's server.properties.
func readProperties(content []byte) (all []assignment, err error) {
	read, err := properties.Parse(content)
	for _, p := range read {
		if p.Name == "" {
			return nil, fmt.Errorf("line %d: it gives no setting: write name=value", p.Line)
		}
		all = append(all, assignment{name: p.Name, value: p.Value, line: p.Line, fromKafka: true})
	}
	return all, err
}
