package message

// FindNATSAddresses asks another node's listener where NATS clients connect to it.
// NATSAddressesFound answers it.
type FindNATSAddresses struct{}

// NATSAddressesFound answers FindNATSAddresses.
type NATSAddressesFound struct {
	// IsOpen is false while the listener starts. The addresses are not known then.
	IsOpen bool
	// Plain and WebSocket are "host:port"; empty if the node takes no such clients.
	Plain, WebSocket string
}

func (*FindNATSAddresses) fields(*codec) {}

func (m *NATSAddressesFound) fields(c *codec) {
	c.bool(&m.IsOpen)
	c.string(&m.Plain)
	c.string(&m.WebSocket)
}
