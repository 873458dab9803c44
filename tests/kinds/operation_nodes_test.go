//go:build integration

package kinds

import "os"

func (r *run) restartNodes() {
	c := r.primary
	for _, i := range r.chance.Perm(len(c.nodes)) {
		n := c.nodes[i]
		must(r.t, c.until("cluster", "what-if", "--node", n.id))
		c.stop(n)
		c.start(n)
	}
	r.electPreferredLeaders()
}

// electPreferredLeaders has nodes that were away lead again, so that the checks read their data.
func (r *run) electPreferredLeaders() {
	r.primary.awaitInSync()
	must(r.t, r.primary.until("partition", "elect", "--all"))
}

func (r *run) drainAndBalance() {
	c, drained := r.primary, r.anyNode()
	added := c.newNode(drained.rack)
	c.start(added)
	c.troupe("node", "drain", drained.id, "--wait")
	c.troupe("node", "undrain", drained.id)
	c.awaitInSync()
	c.troupe("cluster", "balance")
	r.verify("on four nodes")
	c.troupe("node", "drain", added.id, "--wait")
	c.stop(added)
	must(r.t, c.until("node", "remove", added.id))
}

func (r *run) replaceDisk() {
	n := r.anyNode()
	r.letWork()
	n.Kill()
	must(r.t, os.RemoveAll(n.Data))
	r.primary.start(n)
	r.electPreferredLeaders()
}

func (r *run) loseRack() {
	n := r.anyNode()
	must(r.t, r.primary.until("cluster", "what-if", "--rack", n.rack))
	r.letWork()
	n.Kill()
	r.verify("without a rack")
	r.primary.start(n)
	r.electPreferredLeaders()
}
