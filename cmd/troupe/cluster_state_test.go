package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/admin"
)

// town returns a cluster of four nodes. Node 3 is fenced, and node 4 is known only from partitions.
func town() *clusterState {
	nodes := []admin.Node{
		{ID: 1, Address: "one:9092", Rack: "a", State: admin.Alive, Role: "leader", Leads: 2, Replicas: 3},
		{ID: 2, Address: "two:9092", Rack: "b", State: admin.Alive, Leads: 1, Replicas: 3},
		{ID: 3, Address: "three:9092", Rack: "c", State: admin.Fenced, Replicas: 1, OutOfSync: 1},
		{ID: 4, State: admin.Gone, Replicas: 1},
	}
	all := []admin.Partition{
		{Topic: "t", Partition: 0, Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}},
		{Topic: "t", Partition: 1, Leader: 2, Replicas: []int32{2, 1}, ISR: []int32{2, 1}},
		{Topic: "u", Partition: 0, Leader: -1, Replicas: []int32{4}, ISR: []int32{4}},
		{Topic: "v", Partition: 0, Leader: 1, Replicas: []int32{2, 1}, ISR: []int32{1}, Adding: []int32{2}, Removing: []int32{1}},
	}
	return summarize(&admin.Cluster{ID: "c", Controller: 1, Term: 7, Nodes: nodes, Partitions: all}, nil)
}

func TestClusterStateIsCounted(t *testing.T) {
	p := town()
	if p.Topics != 3 || p.Partitions != 4 || p.UnderReplicated != 1 || p.Leaderless != 1 || p.Moving != 1 || len(p.Troubled) != 2 {
		t.Errorf("%+v", p)
	}
}

const screen = `cluster c  controller 1 (term 7)

NODE  ADDRESS     RACK  STATE   ROLE    LEADS  REPLICAS  OUT-OF-SYNC
1     one:9092    a     alive   leader  2      3         0
2     two:9092    b     alive   -       1      3         0
3     three:9092  c     fenced  -       0      1         1
4     -           -     gone    -       0      1         0

topics 3  partitions 4  under-replicated 1  without a leader 1  moving 1

PARTITION  LEADER  EPOCH  REPLICAS  IN-SYNC  ADDING  REMOVING
t/0        1       0      1,2,3     1,2      -       -
u/0        none    0      4         4        -       -
`

func TestClusterStateIsDrawn(t *testing.T) {
	var plain, coloured bytes.Buffer
	if err := town().draw(&plain, false); err != nil || plain.String() != screen {
		t.Errorf("%v\n%s", err, plain.String())
	}
	if err := town().draw(&coloured, true); err != nil {
		t.Fatal(err)
	}
	text := coloured.String()
	if n := strings.Count(text, "\x1b["+red+"m"); n != 3 { // two nodes, and the summary
		t.Errorf("%d lines are red in\n%s", n, text)
	}
	for _, code := range []string{red, green, bold, "0"} {
		text = strings.ReplaceAll(text, "\x1b["+code+"m", "")
	}
	if text != screen {
		t.Errorf("without colour it is\n%s", text)
	}
}

func TestOneScreenIsEnough(t *testing.T) {
	p := town()
	for range 52 {
		p.Troubled = append(p.Troubled, admin.Partition{Topic: "w", Leader: -1})
	}
	var out bytes.Buffer
	if err := p.draw(&out, false); err != nil || strings.Count(out.String(), "\n") > 24 || !strings.Contains(out.String(), "and 44 more") {
		t.Errorf("%v\n%s", err, out.String())
	}
}

// While a cluster does not answer, --watch prints the error, and then the cluster again.
func TestWatchSurvivesErrors(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	looks := 0
	var out bytes.Buffer
	err := redraw(ctx, time.Millisecond, &out, func(_ context.Context, screen io.Writer) error {
		if looks++; looks == 2 {
			return errors.New("nobody is there")
		}
		if looks == 4 {
			cancel()
		}
		fmt.Fprintf(screen, "look %d\n", looks)
		return nil
	})
	if want := "look 1\nno answer: nobody is there\nlook 3\n"; err != nil || out.String() != want {
		t.Errorf("%v: %q, not %q", err, out.String(), want)
	}
}

func TestAnUpgradeNamesTheNodesThatKeepTheirHold(t *testing.T) {
	state := summarize(&admin.Cluster{Nodes: []admin.Node{{ID: 1}, {ID: 2, Hold: 7}}}, nil)
	if got := state.holdAdvice(); !strings.HasPrefix(got, "remove feature.level.hold from node 2:") {
		t.Errorf("the advice is %q", got)
	}
	state.Nodes[1].Hold = 0
	if got := state.holdAdvice(); got != "" {
		t.Errorf("without a hold, the advice is %q", got)
	}
}
