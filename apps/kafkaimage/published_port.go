package kafkaimage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"
)

// dockerSocket is mounted by files for wurstmeister's image, which asks for its published port.
const dockerSocket = "/var/run/docker.sock"

const (
	inspectTimeout  = 5 * time.Second
	inspectBytesMax = 4 << 20
)

// inspection is a part of Docker's description of a container.
type inspection struct {
	Config          struct{ Labels map[string]string }
	NetworkSettings struct {
		Ports map[string][]struct{ HostPort string }
	}
}

// inspect reads the container's own description. It is the only request that the image sends there.
func (c *container) inspect() (found inspection, err error) {
	name, err := os.Hostname()
	if err != nil {
		return found, err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", c.path(dockerSocket))
	}
	client := http.Client{Timeout: inspectTimeout,
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	response, err := client.Get("http://docker/containers/" + url.PathEscape(name) + "/json")
	if err != nil {
		return found, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return found, errors.New(response.Status)
	}
	return found, json.NewDecoder(io.LimitReader(response.Body, inspectBytesMax)).Decode(&found)
}

var errScaled = errors.New("this service is scaled, and without ZooKeeper each container would become a cluster of its own: " +
	"run one, or write a service for each broker, with KAFKA_CONTROLLER_QUORUM_VOTERS")

// publishedPort returns the host's port for one of the container's; empty if there is none.
func (c *container) publishedPort(port string) (published string, notes []string, err error) {
	if !c.exists(dockerSocket) {
		return "", nil, nil
	}
	found, err := c.inspect()
	if err != nil {
		notes = append(notes, fmt.Sprintf("Docker does not name the published port (%v): set KAFKA_ADVERTISED_PORT unless it is %s", err, port))
		return "", notes, nil
	}
	if number := found.Config.Labels["com.docker.compose.container-number"]; number != "" && number != "1" {
		return "", nil, errScaled
	}
	if bound := found.NetworkSettings.Ports[port+"/tcp"]; len(bound) > 0 {
		published = bound[0].HostPort
	}
	return published, nil, nil
}
