package mirrors

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// The mirrors are named after their directions.
const (
	outward  = "outward"
	homeward = "homeward"
)

// plan is what a seed decides before its story begins.
type plan struct {
	HomeNodes, AwayNodes int
	// Faults is the most that one part of the story schedules.
	Faults int
	// Compacts: the topic positions is compacted.
	Compacts bool
	// Unclean: home returns with an unclean election, which loses records that away may have.
	Unclean bool
	// Planned: the way back ends with a promotion, and not with a second failover.
	Planned bool
	// Keeps: no job or event is deleted after the first failover, so all must come home.
	Keeps bool
}

func drawPlan(random *rand.Rand) plan {
	p := plan{HomeNodes: pick(random, 1, 3, 3), AwayNodes: pick(random, 1, 3, 3), Faults: pick(random, 1, 2, 3),
		Compacts: random.IntN(2) == 0, Planned: random.IntN(5) > 0}
	p.Unclean = p.HomeNodes > 1 && random.IntN(3) == 0
	p.Keeps = random.IntN(2) == 0
	return p
}

func (p plan) compacts(topic string) bool { return p.Compacts && topic == positions }

// story moves the bank from home to away by a failover, and back by a failback.
type story struct {
	*run
	random *rand.Rand
	// before has the banks that have run at home until the failback.
	before []*programs
	// abroad is the bank at away, and returned the one at home in the end.
	abroad, returned *programs
	// awayReader and homeReader have begun on copies.
	awayReader, homeReader *programs
	// stale is the node that misses records before an unclean election.
	stale *machine
}

func (r *run) tell() {
	s := &story{run: r, random: r.stream("story")}
	s.beginMirror()
	s.failOver()
	s.failBack()
	s.returnHome()
	s.checkEnd()
}

func (s *story) pause(least, most time.Duration) { s.sleep(least + upTo(s.random, most-least)) }

func (s *story) beginMirror() {
	s.awaitHealth(s.home)
	s.createTopics()
	s.before = append(s.before, s.startBank(s.home, "before", false))
	s.awaitHealth(s.away)
	s.pause(0, time.Second)
	harmed := []*region{s.home, s.away}
	if s.Unclean {
		s.before[0].awaitCommits()
		s.stale = pick(s.random, s.home.machines...)
		s.do(func() {
			s.stale.lost = true
			s.inject(killed, s.stale)
		})
		harmed = harmed[1:]
	}
	s.scheduleFaults(s.random, 4*time.Second, harmed...)
	s.createMirror(outward, s.home, s.away)
	s.awayReader = s.startReader(s.away)
	if s.Unclean {
		s.sleep(2 * time.Second)
	}
	s.pause(0, 4*time.Second)
}

// createTopics gives the topics two replicas before an unclean election, so that one node can have
// records alone.
func (s *story) createTopics() {
	for _, name := range allTopics {
		replicas, configs := int16(s.HomeNodes), map[string]*string{}
		if s.Unclean {
			replicas = 2
			configs["min.insync.replicas"] = new("1")
		}
		if name == events {
			configs["retention.ms"] = new(fmt.Sprint(eventLife.Milliseconds()))
			configs["segment.ms"] = new("300")
		}
		if s.compacts(name) {
			configs["cleanup.policy"] = new("compact")
			configs["segment.ms"] = new("300")
			configs["min.cleanable.dirty.ratio"] = new("0.01")
		}
		s.insist("the creation of "+name, func(ctx context.Context) error {
			_, err := kadm.NewClient(s.home.operator).CreateTopic(ctx, partitions[name], replicas, configs, name)
			if errors.Is(err, kerr.TopicAlreadyExists) {
				return nil
			}
			return err
		})
	}
	s.awaitTopics(s.home, "the topics", func(t *image.Topic) bool {
		if t.Name == orders {
			s.history.ordersID = t.ID
		}
		return true
	})
}

// awaitTopics returns when a condition holds for each topic on every node that runs.
func (s *story) awaitTopics(g *region, what string, holds func(*image.Topic) bool) {
	s.await(what+" in "+g.name, func() string {
		if g.newestImage() == nil {
			return "no node has metadata"
		}
		for _, m := range g.machines {
			for _, name := range allTopics {
				if t := m.Image().Topic(name); m.Up() && (t == nil || !holds(t)) {
					return fmt.Sprintf("node %d lacks %s", m.ID, name)
				}
			}
		}
		return ""
	})
}

// runJob repeats a job until it succeeds, as an operator would.
func (s *story) runJob(g *region, job protocol.MirrorJob) (result protocol.MirrorResult) {
	what := fmt.Sprintf("%s %s in %s", job.Op, job.Mirror, g.name)
	s.note("%s", what)
	var waiting []string
	s.insist(what, func(ctx context.Context) (err error) {
		result, err = mirrors.NewClient(g.operator).Run(ctx, job, func(p protocol.MirrorProgress) { waiting = p.Waiting })
		if err == nil || job.Op == protocol.MirrorCreate && strings.Contains(err.Error(), "exists already") {
			return nil
		}
		s.note("%s fails: %v", what, err)
		return fmt.Errorf("%w; it waits for %q", err, waiting)
	})
	s.note("%s is done", what)
	return result
}

func (s *story) createMirror(name string, from, to *region) {
	s.runJob(to, protocol.MirrorJob{Op: protocol.MirrorCreate, Mirror: name, Definition: &protocol.MirrorDefinition{
		Source: map[string]string{"bootstrap.servers": strings.Join(from.addresses(), ",")}, Failback: name == homeward}})
	s.awaitTopics(to, "the copies", (*image.Topic).IsMirrored)
}

// loseSource has a disaster strike a source, and its copy fail over. The result ends the disaster.
func (s *story) loseSource(name string, from, to *region, disaster fault) (end func()) {
	relink := func() {}
	if s.random.IntN(4) == 0 {
		relink = s.crashAtCut(s.random, to, name)
		s.count("a conductor crashes right after a cut")
	}
	s.count("a source " + disaster.name)
	revive := s.strike(s.random, from, disaster, pick(s.random, 0, 2*time.Second))
	s.pause(0, pick(s.random, 0, time.Second))
	s.scheduleFaults(s.random, pick(s.random, 50*time.Millisecond, 2*time.Second), to)
	var hasCut bool
	s.do(func() { hasCut = to.lastCut(name) > 0 })
	loss := s.runJob(to, protocol.MirrorJob{Op: protocol.MirrorFailover, Mirror: name}).Promotion.Loss
	if isRepeated := loss.CompleteAt.IsZero(); hasCut && !isRepeated && !loss.WholeTransactions {
		s.fail(transactionIsWhole, "the failover does not promise whole transactions")
	}
	if loss.SetAside > 0 {
		s.count("a failover reports records beyond the cut")
	}
	return func() {
		revive()
		relink()
	}
}

func (s *story) failOver() {
	disaster := pick(s.random, killed, powerless, unlinked, unlinked, unharmed)
	if s.Unclean {
		disaster = pick(s.random, killed, powerless)
	}
	end := s.loseSource(outward, s.home, s.away, disaster)
	if s.random.IntN(3) == 0 {
		s.audit(s.away).expect(seenIsKept, s.awayReader)
	}
	s.hasFailedOver = true
	if s.Keeps {
		s.keepEvents(s.away)
	}
	s.abroad = s.startBank(s.away, "abroad", false)
	s.pause(0, time.Second)
	s.before[0].kill()
	if s.Unclean {
		s.electUncleanly()
	}
	end()
}

// electUncleanly starts home without a node whose records the stale one lacks, and has the bank
// write other records at their offsets.
func (s *story) electUncleanly() {
	late := s.home.machines[(int(s.stale.ID)+s.random.IntN(2))%s.HomeNodes]
	s.do(func() {
		for _, m := range s.home.machines {
			m.lost = m == late
			s.restart(m)
		}
	})
	// The operator's client may still have a connection to the late node.
	client := s.home.connect(s.bubble.NewHost("elector", nil))
	defer client.Close()
	s.insist("the unclean election", func(ctx context.Context) (err error) {
		leaderless := kadm.TopicsSet{}
		s.do(func() {
			img := s.home.newestImage()
			if !s.stale.Serving() {
				err = errors.New("the stale node does not serve")
				return
			}
			for _, name := range allTopics {
				for i, p := range img.Topic(name).Partitions {
					if p.Leader == message.NoNode || p.Leader == late.ID {
						leaderless.Add(name, int32(i))
					}
				}
			}
		})
		if err != nil || len(leaderless) == 0 {
			return err
		}
		results, err := kadm.NewClient(client).ElectLeaders(ctx, kadm.ElectLiveReplica, leaderless)
		for _, some := range results {
			for _, one := range some {
				if one.Err == nil {
					s.note("%s/%d of home has an unclean election", one.Topic, one.Partition)
					s.count("an unclean election precedes the failback")
				}
			}
		}
		return errors.Join(err, fmt.Errorf("%v had no leader", leaderless))
	})
	bank := s.startBank(s.home, "unclean", true)
	s.before = append(s.before, bank)
	s.pause(0, 1500*time.Millisecond)
	bank.kill()
}

func (s *story) failBack() {
	s.sleep(pick(s.random, 0, 0, 2*eventLife))
	s.scheduleFaults(s.random, 4*time.Second, s.home, s.away)
	s.createMirror(homeward, s.away, s.home)
	s.homeReader = s.startReader(s.home)
	s.pause(0, 2*time.Second)
	s.abroad.awaitCommits()
}

func (s *story) returnHome() {
	if s.Planned {
		s.count("the way back ends with a promotion")
		s.abroad.kill()
		if s.random.IntN(6) > 0 { // else the promotion waits for the timeouts of transactions
			s.abortOpen(s.away)
		}
		s.scheduleFaults(s.random, time.Second, s.home, s.away)
		s.runJob(s.home, protocol.MirrorJob{Op: protocol.MirrorPromote, Mirror: homeward, Quiet: 300 * time.Millisecond})
	} else {
		s.count("the way back ends with a failover")
		// Only a cut makes the partitions of a failback consistent with each other.
		s.await("the first cut of the failback", func() string {
			if s.home.lastCut(homeward) == 0 {
				return "none is stored"
			}
			return ""
		})
		end := s.loseSource(homeward, s.away, s.home, pick(s.random, killed, powerless, unlinked))
		s.abroad.kill()
		end()
	}
	s.returned = s.startBank(s.home, "returned", false)
	s.returned.awaitCommits()
	s.returned.kill()
}

func (s *story) checkEnd() {
	s.abortOpen(s.away)
	s.abortOpen(s.home)
	away, home := s.audit(s.away), s.audit(s.home)
	s.awayReader.kill()
	s.homeReader.kill()
	away.expect(seenIsKept, s.awayReader)
	away.expect(ackedIsKept, s.abroad)
	home.expect(seenIsKept, s.homeReader)
	home.expect(ackedIsKept, s.returned)
	away.expectUnexpired(s.abroad)
	home.expectUnexpired(s.returned)
	if s.Planned {
		home.expectUnexpired(s.abroad)
		home.expect(seenIsKept, s.awayReader)
		home.expect(ackedIsKept, s.abroad)
	}
	s.checkReplicas()
	s.checkSetAside(home)
}
