package admin

import (
	"fmt"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const moreMemory = "Give the node more memory, and raise memory.limit.bytes if it is set."

// checkMemory finds nodes that slow their clients down for lack of memory.
func (f *clusterFacts) checkMemory() (findings []Finding) {
	for _, v := range f.reports() {
		if v.Memory != nil {
			findings = append(findings, checkNodeMemory(v.ID, v.Memory)...)
		}
	}
	return findings
}

func checkNodeMemory(id int32, m *vitals.Memory) []Finding {
	found := Finding{Kind: FindingMemoryFull, Severity: SeverityWarning, Nodes: []int32{id}, Remedy: moreMemory}
	isExceeded := m.Live > m.Limit
	if isExceeded {
		found.Summary = fmt.Sprintf("Node %d holds %s, above its memory limit of %s, so it admits few requests at a time.",
			id, text.Bytes(m.Live), text.Bytes(m.Limit))
	}
	for _, s := range m.Shares {
		if s.FullFor > 0 && found.Summary == "" {
			found.Summary = fmt.Sprintf("On node %d, the memory for %s is full, so %s.", id, s.Holds, s.Effect)
			if s.Setting != "" {
				found.Remedy += " If it has memory to spare, raise " + s.Setting + "."
			}
		}
		if isCause := isExceeded && s.Bytes > m.Limit/16; isCause || s.FullFor > 0 {
			found.Evidence = append(found.Evidence, shareEvidence(s)...)
		}
	}
	if found.Summary == "" {
		return nil
	}
	return []Finding{found}
}

func shareEvidence(s vitals.MemoryShare) []string {
	lines := []string{fmt.Sprintf("The share %s has %s of %s in use.",
		s.Name, text.Bytes(s.Bytes), text.Bytes(s.BytesMax))}
	for _, h := range s.Holders {
		lines = append(lines, fmt.Sprintf("The %s %s holds %s of it.", h.Kind, h.Name, text.Bytes(h.Bytes)))
	}
	return lines
}
