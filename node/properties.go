package node

import (
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/properties"
)

// readProperties reads Kafka's server.properties.
func readProperties(content []byte) (all []assignment, err error) {
	read, err := properties.Parse(content)
	for _, p := range read {
		if p.Name == "" {
			return nil, lineErrorf(p.Line, "it gives no setting: write name=value")
		}
		if name, ok := setting.RunsIntoSecret(p.Name, p.Value); ok {
			return nil, lineErrorf(p.Line, "no = follows %s: write name=value", name)
		}
		all = append(all, assignment{name: p.Name, value: p.Value, line: p.Line, fromKafka: true})
	}
	return all, err
}
