package node

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/properties"
)

// readProperties reads Kafka's server.properties.
func readProperties(content []byte) (all []assignment, err error) {
	read, err := properties.Parse(content)
	for _, p := range read {
		if p.Name == "" {
			return nil, fmt.Errorf("line %d: it gives no setting: write name=value", p.Line)
		}
		if name, ok := setting.RunsIntoSecret(p.Name, p.Value); ok {
			return nil, fmt.Errorf("line %d: no = follows %s: write name=value", p.Line, name)
		}
		all = append(all, assignment{name: p.Name, value: p.Value, line: p.Line, fromKafka: true})
	}
	return all, err
}
