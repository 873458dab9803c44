package overview

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// anyNode stands for all nodes.
const anyNode = -1

func drainForm(r *web.Request) (*web.Page, error) {
	id, err := nodeID(r)
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: fmt.Sprintf("Drain node %d", id), Parents: []web.Link{{Text: nodeName(id), URL: web.NodeURL(id)}},
		Lead: "Its replicas move to other nodes, and it gets no new ones. The next page shows the moves."}
	page.Add(&web.Form{Cancel: web.NodeURL(id), Fields: []web.Field{{Name: "force", Kind: web.Checkbox, Label: "Allow fewer replicas",
		Hint: "If no other node is left for a partition, it continues with one replica less, but not below its min.insync.replicas."}}})
	return page, nil
}

func planDrain(r *web.Request) (*web.Change, error) {
	id, err := nodeID(r)
	if err != nil {
		return nil, err
	}
	options, command := admin.DrainOptions{Force: r.Value("force") != ""}, r.Command("node drain", []string{strconv.Itoa(int(id))})
	if options.Force {
		command = command.With("--force")
	}
	moves, err := r.Admin().PlanDrain(r.Context(), id, options)
	if _, refused := errors.AsType[*admin.DrainError](err); refused {
		remedy := "allow fewer replicas"
		if options.Force {
			remedy = "lower min.insync.replicas of such topics"
		}
		return nil, web.Invalid("Node %d cannot be drained: %v. Add a node, or %s.", id, err, remedy)
	}
	if err != nil {
		return nil, err
	}
	type column = web.Column[admin.Move]
	preview := web.NewTable(r, "moves", moves,
		column{Name: "Partition", Cell: func(m admin.Move) web.Cell {
			return web.Name(fmt.Sprintf("%s/%d", m.Topic, m.Partition), "")
		}},
		column{Name: "Replicas afterwards", Cell: func(m admin.Move) web.Cell { return nodeLinks(m.Replicas...) }})
	preview.Empty = "The node has no replicas."
	basis := []byte("moves")
	for _, m := range moves {
		basis = fmt.Appendf(basis, " %s/%d:%d", m.Topic, m.Partition, len(m.Replicas))
	}
	return &web.Change{Question: fmt.Sprintf("Drain node %d?", id), Button: "Drain node", Back: web.NodeURL(id),
		Lead:    "It gets no new replicas, and gives up " + text.Plural(len(moves), "replica") + ". Clients keep working meanwhile.",
		Preview: []web.Block{preview}, Commands: []text.Command{command}, Basis: string(basis),
		Do: func(r *web.Request) (web.Done, error) {
			defer noteChange(r)
			result, err := r.Admin().Drain(r.Context(), id, options)
			if err == nil {
				err = refusedMove(result.Moves)
			}
			return web.Done{Message: fmt.Sprintf("Node %d is being drained.", id), URL: web.NodeURL(id)}, err
		}}, nil
}

// refusedMove returns the error of the first move that was refused.
func refusedMove(moves []admin.MoveResult) error {
	var first error
	done := 0
	for _, m := range moves {
		if m.Err == nil {
			done++
		} else if first == nil {
			first = fmt.Errorf("move %s/%d: %w", m.Topic, m.Partition, m.Err)
		}
	}
	return web.Partly(done, len(moves), "moves were accepted", first)
}

func planUndrain(r *web.Request) (*web.Change, error) {
	id, err := nodeID(r)
	if err != nil {
		return nil, err
	}
	return &web.Change{Question: fmt.Sprintf("Return node %d to service?", id), Button: "Undrain node", Back: web.NodeURL(id),
		Lead:     "It may get new replicas, and moves away from it are cancelled. Replicas that have moved stay where they are.",
		Commands: []text.Command{r.Command("node undrain", []string{strconv.Itoa(int(id))})},
		Do: func(r *web.Request) (web.Done, error) {
			defer noteChange(r)
			moves, err := r.Admin().Undrain(r.Context(), id)
			if err == nil {
				err = refusedMove(moves)
			}
			return web.Done{Message: fmt.Sprintf("Node %d is in use again.", id), URL: web.NodeURL(id)}, err
		}}, nil
}

// misledPartitions returns the partitions whose preferred replica is on a node and in sync, but
// does not lead.
func misledPartitions(cluster *admin.Cluster, node int32) (all []admin.Partition) {
	for _, p := range cluster.Partitions {
		if len(p.Replicas) == 0 || p.Moving() {
			continue
		}
		if first := p.PreferredLeader(); (node == anyNode || first == node) && p.Leader != first && slices.Contains(p.ISR, first) {
			all = append(all, p)
		}
	}
	return all
}

func planElection(r *web.Request) (*web.Change, error) {
	id, err := r.Number("id", anyNode, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	cluster, err := r.Admin().DescribeCluster(r.Context())
	if err == nil {
		err = cluster.CheckMajority()
	}
	if err != nil {
		return nil, err
	}
	misled := misledPartitions(cluster, int32(id))
	if len(misled) == 0 {
		return nil, web.Invalid("There is nothing to elect: every in-sync preferred replica is already the leader.")
	}
	var set kadm.TopicsSet
	var names []string
	for _, p := range misled {
		set.Add(p.Topic, p.Partition)
		names = append(names, p.Name())
	}
	back, command := web.NodeURL(int32(id)), r.Command("partition elect", names)
	if id == anyNode {
		back = web.URL("")
	}
	type column = web.Column[admin.Partition]
	preview := web.NewTable(r, "partitions", misled,
		column{Name: "Partition", Cell: func(p admin.Partition) web.Cell { return web.Name(p.Name(), "") }},
		column{Name: "Leader now", Cell: func(p admin.Partition) web.Cell { return nodeLinks(p.Leader) }},
		column{Name: "Afterwards", Cell: func(p admin.Partition) web.Cell { return nodeLinks(p.PreferredLeader()) }})
	return &web.Change{Question: "Elect the preferred leaders of " + text.Plural(len(misled), "partition") + "?", Button: "Elect leaders",
		Lead: "Clients find the new leaders by themselves. No record is lost.", Back: back,
		Preview: []web.Block{preview}, Commands: []text.Command{command},
		Do: func(r *web.Request) (web.Done, error) {
			return web.Done{Message: "The preferred replicas lead again.", URL: back}, elect(r, set)
		}}, nil
}

func elect(r *web.Request, set kadm.TopicsSet) error {
	defer noteChange(r)
	results, err := r.Kadm().ElectLeaders(r.Context(), kadm.ElectPreferredReplica, set)
	done, all := 0, 0
	for topic, partitions := range results {
		all += len(partitions)
		for index, result := range partitions {
			if result.Err == nil || errors.Is(result.Err, kerr.ElectionNotNeeded) {
				done++
			} else if err == nil {
				err = fmt.Errorf("elect the leader of %s/%d: %w", topic, index, result.Err)
			}
		}
	}
	return web.Partly(done, all, "partitions have their preferred leader", err)
}
