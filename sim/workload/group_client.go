package workload

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// groupClient is a client of a consumer group. It knows the group's coordinator.
type groupClient struct {
	connection
	spec            Spec
	group           *check.Group
	coordinatorNode message.NodeID // 0: not known
	// softwareSentOn is the number of the connection on which it last sent its software name.
	softwareSentOn int
}

// sendSoftwareName sends the client software name, if it has one, once on each connection.
func (m *groupClient) sendSoftwareName() {
	at := m.coordinator()
	if m.spec.Software == "" || m.softwareSentOn == at.nextConnNumber() {
		return
	}
	m.softwareSentOn = at.nextConnNumber()
	m.nameSoftware(at)
}

func (m *groupClient) nameSoftware(at *connection) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version = 3
	req.ClientSoftwareName = m.spec.Software
	req.ClientSoftwareVersion = "1"
	at.call(req, m.requestTimeout(), func(kmsg.Response, error) {})
}

func newGroupClient(w World, h *check.History, s Spec) groupClient {
	return groupClient{connection: newConnection(w, h, s.Name), spec: s, group: h.Group(s.Group)}
}

func (m *groupClient) requestTimeout() time.Duration {
	return time.Duration(m.spec.PatienceMillis) * time.Millisecond
}

// coordinator returns the connection to the coordinator.
func (m *groupClient) coordinator() *connection {
	if m.singleNode() {
		return &m.connection
	}
	return m.toNode(m.coordinatorNode)
}

// findCoordinator asks for the coordinator unless it is known.
func (m *groupClient) findCoordinator(then func(found bool)) {
	if m.coordinatorNode != 0 {
		then(true)
		return
	}
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version = 3
	req.CoordinatorKey = m.group.Name
	m.anyNode().call(req, m.requestTimeout(), func(r kmsg.Response, err error) {
		if err == nil {
			if a := r.(*kmsg.FindCoordinatorResponse); a.ErrorCode == 0 {
				m.coordinatorNode = message.NodeID(a.NodeID)
			}
		}
		if m.coordinatorNode == 0 {
			m.refreshIfSteady()
		}
		then(m.coordinatorNode != 0)
	})
}
