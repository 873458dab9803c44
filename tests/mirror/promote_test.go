//go:build integration

package mirror

import (
	"bufio"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestM9PromotionNoticesProducers(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	east.fill("orders", 10)
	west.mirror(east)
	stop := east.keepWriting("orders", 1)
	west.refused("producers still write to the topic orders", "mirror", "promote", "m", "--yes", "--quiet-for", "1h")
	west.wantReadOnly("orders")
	stop()

	end := east.begin("shop", numbered("orders", 0, "open", 3)...)
	west.interruptPromotion("has an open transaction at the source")
	end(kgo.TryCommit)
	west.promote()
	west.awaitCopy(east, "orders")

	east.wantReadOnly("orders")
	east.troupe("config", "set", "topic", "orders", "promoted.to=")
	east.write("orders", 0, "late", 4)
	west.awaitStatus("the late records", func(s protocol.MirrorStatus) bool { return topicOf(s, "orders").LateRecords == 4 })
	west.refused("4 records at the source that it was promoted without", "mirror", "verify", "m")
}

// interruptPromotion begins a promotion, and interrupts it when it reports what it waits for.
func (r *region) interruptPromotion(reason string, flags ...string) {
	r.t.Helper()
	c := broker.Command(r.t, append([]string{"mirror", "promote", "m", "--yes", "--quiet-for", "100ms", "-b", r.bootstrap}, flags...)...)
	progress, err := c.StderrPipe()
	r.must(err)
	r.must(c.Start())
	defer time.AfterFunc(patience, func() { _ = c.Process.Kill() }).Stop()
	printed := ""
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if !strings.Contains(printed, reason) && strings.Contains(lines.Text(), reason) {
			r.must(c.Process.Signal(os.Interrupt))
		}
		printed += lines.Text() + "\n"
	}
	if err := c.Wait(); err == nil || !strings.Contains(printed, reason) {
		r.t.Fatalf("the promotion has ended with %v, and without waiting for %q:\n%s", err, reason, printed)
	}
}

// TestM10SinkWithItsOwnOffsetsContinuesExactly has a log with a deleted start, markers and aborted
// records, whose offsets any copy by a producer would change.
func TestM10SinkWithItsOwnOffsetsContinuesExactly(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 30)
	east.troupe("topic", "delete-records", "orders=17")
	west.mirror(east)
	transactions := func(r *region, label string) {
		r.begin("shop", numbered("orders", 0, label+"-aborted", 4)...)(kgo.TryAbort)
		r.begin("shop", numbered("orders", 0, label, 6)...)(kgo.TryCommit)
		r.write("orders", 0, label+"-plain", 2)
	}
	transactions(east, "one")
	east.awaitBounds("orders", 17, 44)
	stored := east.read("orders")[:16] // it ends within a transaction
	transactions(east, "two")
	west.promote()
	transactions(west, "three")
	west.awaitBounds("orders", 17, 72)

	rest, err := west.tryRead("orders", stored[len(stored)-1].Offset+1)
	west.must(err)
	all, old := lines(append(stored, rest...)), lines(east.read("orders"))
	if len(all) != len(old)+8 || !slices.Equal(all[:len(old)], old) {
		t.Errorf("the sink has\n%s\nwant 8 records after\n%s", strings.Join(all, "\n"), strings.Join(old, "\n"))
	}
}

func TestServicesMoveOneAtATime(t *testing.T) {
	east, west := newPair(t)
	east.fill("invoices", 20)
	east.fill("orders", 20)
	billing, _ := east.join("billing", "invoices", 8)
	shipping, _ := east.join("shipping", "orders", 5)
	west.mirror(east)
	west.refused("no topic nothing", "mirror", "promote", "m", "--yes", "--topic", "nothing")
	west.refused("no group nobody", "mirror", "promote", "m", "--yes", "--group", "nobody")

	stop := east.keepWriting("orders", 1)
	west.interruptPromotion("billing still has members at the source", "--topic", "invoices", "--group", "billing")
	west.awaitGroupsCopied(east, "orders")
	west.wantReadOnly("invoices")
	billing.Close()
	east.commit("billing", "invoices", 11)
	for range 2 {
		p := west.promote("--topic", "invoices", "--group", "billing")
		if !slices.Equal(p.Topics, []string{"invoices"}) || !slices.Equal(p.Groups, []string{"billing"}) {
			t.Fatalf("the promotion is %+v", p)
		}
		west.wantOffset("billing", "invoices", 11)
		west.write("invoices", 0, "here", 1)
	}
	west.wantReadOnly("orders")
	stop()

	if p := west.promote(); slices.Contains(p.Groups, "shipping") || !strings.Contains(strings.Join(p.Notes, " "), "shipping") {
		t.Fatalf("the promotion does not report that shipping runs at the source: %+v", p)
	}
	west.awaitCopy(east, "orders")
	shipping.Close()
	east.commit("shipping", "orders", 13)
	west.promote("--group", "shipping")
	west.wantOffset("shipping", "orders", 13)
	west.promote()
	west.awaitBounds("invoices", 0, 22)
	if s := west.status(); s.State != protocol.MirrorPromoted {
		t.Errorf("the status is %+v", s)
	}
}

// TestInterruptedPromotionDoesNotHappenLater removes the obstacle just after the interruption.
func TestInterruptedPromotionDoesNotHappenLater(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	west.mirror(east)
	end := east.begin("shop", numbered("orders", 0, "open", 3)...)
	west.interruptPromotion("has an open transaction at the source")
	end(kgo.TryCommit)
	for range 2 {
		west.awaitGroupsCopied(east, "orders")
	}
	west.wantReadOnly("orders")
}

func TestDeleteKeepsOnlyPromotedTopics(t *testing.T) {
	east, west := newPair(t)
	for _, topic := range []string{"promoted", "copy", "deleted"} {
		east.fill(topic, 10)
	}
	east.commit("billing", "promoted", 4)
	west.mirror(east)
	west.refused("exists already", "mirror", "create", "m", "--from", east.bootstrap)
	west.awaitCopy(east, "deleted")
	before := east.read("deleted")
	east.troupe("topic", "delete", "deleted")
	west.awaitTopic("deleted", protocol.MirrorSourceDeleted, "")
	west.awaitGroupsCopied(east, "copy")
	west.awaitRecords("deleted", before)
	west.wantReadOnly("deleted")
	west.promote("--topic", "promoted,deleted")

	west.refused("copy is still a copy", "mirror", "delete", "m")
	west.refused("add --yes", "mirror", "delete", "m", "--with-topics")
	west.troupe("mirror", "delete", "m", "--with-topics", "--yes")
	west.restart()
	var all []protocol.MirrorStatus
	west.decode(&all, "mirror", "list")
	if got := west.topics(); len(all) > 0 || !slices.Equal(got, []string{"deleted", "promoted"}) {
		t.Errorf("the mirrors are %+v, and the topics %v", all, got)
	}
	west.awaitCopy(east, "promoted")
	west.awaitRecords("deleted", before)
	west.wantOffset("billing", "promoted", 4)
	west.write("promoted", 0, "here", 1)
}

func TestAPromotionClosesOnlyItsTopicsAtTheSource(t *testing.T) {
	east, west := newPair(t)
	for _, topic := range []string{"moved", "cloned", "left"} {
		east.fill(topic, 3)
	}
	west.mirror(east)
	west.promote("--topic", "cloned", "--keep-source-writable")
	west.promote("--topic", "moved")
	east.wantReadOnly("moved")
	east.write("left", 0, "more", 1)
	west.troupe("mirror", "update", "m", "--exclude-topics", "left")
	west.promote()
	east.write("left", 0, "late", 1)
	east.write("cloned", 0, "late", 1)

	west.write("moved", 0, "abroad", 1)
	east.troupe("mirror", "failback", "m", "--from", west.bootstrap, "--topics", "moved", "--yes")
	east.promote()
	east.write("moved", 0, "home", 1)
	west.wantReadOnly("moved")
}
