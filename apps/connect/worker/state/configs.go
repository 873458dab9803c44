package state

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk"
)

// States of connectors and tasks. The first three are also what an operator can ask for.
const (
	Running    = "RUNNING"
	Paused     = "PAUSED"
	Stopped    = "STOPPED"
	Failed     = "FAILED"
	Unassigned = "UNASSIGNED"
	Restarting = "RESTARTING"
)

// Connector is a row of the topic GROUP-configs, whose key is its name.
type Connector struct {
	Settings map[string]string `json:"settings"`
	Tasks    int               `json:"tasks"`
	// Target is Running, Paused or Stopped.
	Target string `json:"target"`
	// Restarts counts the restarts that operators have asked for, by task.
	Restarts map[int]int `json:"restarts,omitempty"`
	// Change identifies the change that has written the row.
	Change string `json:"change"`
}

// Version identifies the settings.
func (c Connector) Version() string {
	data, _ := json.Marshal(c.Settings) // strings cannot fail
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:12])
}

// Configs follows the topic GROUP-configs.
type Configs struct {
	*sdk.Table[Connector]
	cluster *Cluster
	// turn has an entry while this worker makes a change.
	turn chan struct{}
}

// OpenConfigs reads the topic. Close must follow.
func OpenConfigs(ctx context.Context, c *Cluster) (*Configs, error) {
	codec := sdk.JSON[Connector]()
	decode := codec.Decode
	codec.Decode = func(data []byte) (Connector, error) {
		row, err := decode(data)
		if err == nil && (row.Settings == nil || row.Tasks < 1 || row.Tasks > tasksMax || row.Target == "") {
			err = errors.New("it is no connector of Troupe's workers")
		}
		return row, err
	}
	table, err := openTable(ctx, c, configsSuffix, codec)
	if err != nil {
		return nil, err
	}
	if err := table.Err(); errors.Is(err, sdk.ErrUndecodable) {
		table.Close()
		return nil, fmt.Errorf("%s%s has records of another program, so choose another group: %w", c.Group, configsSuffix, err)
	}
	return &Configs{table, c, make(chan struct{}, 1)}, nil
}

// tasksMax bounds what a row can make a worker start.
const tasksMax = 1 << 12

// Change is the result of a decision about a connector.
type Change struct {
	// Row replaces the connector's. nil deletes it.
	Row *Connector
	// Records and Offsets are written in the same transaction.
	Records []*kgo.Record
	Offsets GroupOffsets
}

// Change decides on a connector's newest row, which is nil if there is none, and writes the result.
// decide can be called several times.
//
// No worker leads. All write with one transactional ID, and take it before they read. So a change
// commits only if no other has begun since its decision.
func (c *Configs) Change(ctx context.Context, name string, decide func(ctx context.Context, row *Connector) (Change, error)) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return fmt.Errorf("another change is still waiting for the brokers: %w", ctx.Err())
	}
	if err := c.cluster.CheckTopics(ctx); err != nil {
		return err
	}
	a := attempt{configs: c, name: name, id: rand.Text(), decide: decide}
	for failures := 1; ; failures++ {
		isFinal, err := a.try(ctx)
		if err == nil {
			return c.Sync(ctx)
		}
		if isFinal || fault.Incurable(err) || fault.Refused(err) {
			return err
		}
		if !delay.For(ctx, mathrand.N(time.Duration(min(failures, 10))*50*time.Millisecond)) {
			return fmt.Errorf("the change may have been made or not: %w", err)
		}
	}
}

// attempt is a change with what earlier tries have left unknown.
type attempt struct {
	configs  *Configs
	name, id string
	decide   func(context.Context, *Connector) (Change, error)
	// mayHaveDeleted is set when a deletion has been sent.
	mayHaveDeleted bool
}

func (a *attempt) try(ctx context.Context) (isFinal bool, err error) {
	c := a.configs
	producer, err := c.cluster.NewProducer(ctx, c.cluster.Group+configsSuffix)
	if err != nil {
		return false, err
	}
	defer producer.Close()
	if err := c.Sync(ctx); err != nil {
		return false, err
	}
	var current *Connector
	if row, exists := c.Get(a.name); exists {
		current = &row
	}
	if current == nil && a.mayHaveDeleted || current != nil && current.Change == a.id {
		return true, nil
	}
	change, err := a.decide(ctx, current)
	if err != nil {
		return true, err
	}
	r := &kgo.Record{Topic: c.cluster.Group + configsSuffix, Key: []byte(a.name)}
	a.mayHaveDeleted = change.Row == nil
	if change.Row != nil {
		change.Row.Change = a.id
		r.Value, _ = json.Marshal(change.Row) // none of its types can fail
	}
	return false, producer.Write(ctx, change.Offsets, append(change.Records, r)...)
}
