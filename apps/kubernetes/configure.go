package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Place is where a pod runs, and how clients reach it.
type Place struct {
	Pod, Machine string
	// Founders is how many pods found the cluster. Later ones only join, or they could found a second.
	Founders int32
	// RackLabel is the label of the machine that becomes broker.rack; empty for none.
	RackLabel string
	// Advertise has the advertised listeners within Kubernetes.
	Advertise string
	// ExternalService leads to the listener EXTERNAL; empty for none. ExternalHost replaces its host.
	ExternalService, ExternalHost string
}

// Configure writes the properties in the file from, and those that depend on the place, to the file
// to. It waits for the address of a load balancer.
func (p Place) Configure(ctx context.Context, from, to string, report func(string)) error {
	common, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	node, err := nodeOf(p.Pod)
	if err != nil {
		return err
	}
	own := []string{fmt.Sprint("node.id=", node)}
	if node < p.Founders {
		own = append(own, fmt.Sprint("bootstrap.expect=", p.Founders))
	}
	if p.RackLabel != "" {
		rack, err := p.rack(ctx)
		switch {
		case err != nil:
			return err
		case rack == "":
			report(fmt.Sprintf("the Kubernetes node %s has no label %s, so broker.rack is not set", p.Machine, p.RackLabel))
		default:
			own = append(own, "broker.rack="+rack)
		}
	}
	listeners := p.Advertise
	if p.ExternalService != "" {
		address, err := p.awaitAddress(ctx, onChange(report))
		if err != nil {
			return err
		}
		listeners += ",EXTERNAL://" + address
	}
	own = append(own, "advertised.listeners="+listeners)
	report(strings.Join(own, " "))
	return os.WriteFile(to, fmt.Appendf(common, "\n\n%s\n", strings.Join(own, "\n")), 0o600)
}

func (p Place) rack(ctx context.Context) (string, error) {
	client, err := api.InCluster()
	if err != nil {
		return "", err
	}
	machine, err := client.Machine(ctx, p.Machine)
	return machine.Metadata.Labels[p.RackLabel], err
}

func (p Place) awaitAddress(ctx context.Context, report func(string)) (string, error) {
	client, err := api.InCluster()
	if err != nil {
		return "", err
	}
	for isOpen := true; isOpen; isOpen = delay.For(ctx, pollInterval) {
		machine := &api.Machine{}
		service, err := client.Service(ctx, p.ExternalService)
		if service.Spec.Type == "NodePort" && p.ExternalHost == "" {
			machine, err = client.Machine(ctx, p.Machine)
		}
		if address := externalAddress(service, machine, p.ExternalHost); address != "" || err != nil {
			return address, err
		}
		report("waiting: the Service " + p.ExternalService + " has no external address yet")
	}
	return "", ctx.Err()
}

// externalAddress returns HOST:PORT of a service; empty if it has none yet. host may be empty.
func externalAddress(service *api.Service, machine *api.Machine, host string) string {
	for _, ingress := range service.Status.LoadBalancer.Ingress {
		host = cmp.Or(host, ingress.Hostname, ingress.IP)
	}
	for _, kind := range []string{"ExternalIP", "InternalIP"} {
		for _, a := range machine.Status.Addresses {
			if a.Type == kind {
				host = cmp.Or(host, a.Address)
			}
		}
	}
	if host == "" || len(service.Spec.Ports) == 0 {
		return ""
	}
	port := service.Spec.Ports[0].Port
	if service.Spec.Type == "NodePort" {
		port = service.Spec.Ports[0].NodePort
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
