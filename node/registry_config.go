package node

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/registry"
)

// readRegistryPort reads how the port of the schema registry is protected.
func (c *Config) readRegistryPort(l setting.Layers) error {
	port := &c.otherPorts.registry
	*port = Listener{Name: registry.ListenerName, Protocol: l.Text("registry.security.protocol"), Address: l.Text("registry.listener")}
	if port.Address == "" {
		return nil
	}
	if err := c.checkRegistrySettings(port); err != nil {
		return err
	}
	if err := c.securePort(l, port, strictestListener(c.Listeners)); err != nil {
		return err
	}
	hasRules := l.Text("authorizer.class.name") != "" && !l.Bool("allow.everyone.if.no.acl.found")
	if !port.authenticates() && !onlyLocal(port.Address) && !hasRules {
		c.note("registry.listener=%s: everybody who reaches this address can change all schemas: "+
			"set registry.security.protocol=SASL_SSL, or listen on localhost", port.Address)
	}
	return nil
}

// checkRegistrySettings refuses a wrong address, and protections that the port would not apply.
func (c *Config) checkRegistrySettings(port *Listener) error {
	_, number, err := net.SplitHostPort(port.Address)
	if _, wrong := strconv.ParseUint(number, 10, 16); err != nil || wrong != nil {
		return fmt.Errorf("registry.listener=%s: write HOST:PORT without a scheme, as in localhost:8081", port.Address)
	}
	for _, entry := range c.env {
		variable, value, _ := strings.Cut(entry, "=")
		name, isConfluents := strings.CutPrefix(variable, "SCHEMA_REGISTRY_")
		name = strings.ToLower(strings.ReplaceAll(name, "_", "."))
		if !strings.Contains(name, "registry.") {
			name = "registry." + name
		}
		if isConfluents && setting.ProtectsConfluentRegistry(name, value) {
			return fmt.Errorf("the environment's %s would have no effect: %s", variable, setting.RegistryProtections)
		}
	}
	return nil
}
