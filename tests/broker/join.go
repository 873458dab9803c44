package broker

import "strconv"

// AddNode starts one more node on loopback, with the settings of the first, and waits until it
// serves.
func (c *Cluster) AddNode(data string) *Broker {
	c.t.Helper()
	b, first := New(c.t, data), c.Nodes[0]
	b.Mesh = freeAddr(c.t)
	b.Env = first.Env
	b.Args = []string{"--node-id", strconv.Itoa(len(c.Nodes) + 1), "--cluster", b.Mesh}
	for _, other := range c.Nodes {
		b.Args = append(b.Args, "--join", other.Mesh)
	}
	for i, arg := range first.Args {
		if arg == "--set" {
			b.Args = append(b.Args, arg, first.Args[i+1])
		}
	}
	c.Nodes = append(c.Nodes, b)
	b.Start()
	return b
}
