package takeover

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// stopTimeout is how long Java's tasks get to commit and end.
	stopTimeout = 3 * time.Minute
	// quietTime is how long the offsets of a stopped connector must stay the same.
	quietTime = time.Second
)

// Move moves a connector that is Ready, and waits until it runs. If that fails, Java's gets its
// state back.
func (t *Takeover) Move(ctx context.Context, c *Connector) error {
	err := t.handOver(ctx, c)
	if err == nil {
		err = t.start(ctx, c)
	}
	ctx = context.WithoutCancel(ctx) // an interrupt must not leave both sides stopped
	c.Result = Failed
	if err != nil {
		if stopErr := t.stopOurs(ctx, c); stopErr != nil {
			return fmt.Errorf("%w; it may still run on Troupe's workers, so Java's stays stopped: %w", err, stopErr)
		}
		if backErr := t.handBack(ctx, c); backErr != nil {
			return fmt.Errorf("%w; Java has not got the slot's position, so both stay stopped: resume Troupe's: %w",
				err, backErr)
		}
		if c.hasWritten && c.Type == "source" {
			err = fmt.Errorf("%w; Java can repeat the records that Troupe has written, so check its status", err)
		}
		if undoErr := t.undo(ctx, c); undoErr != nil {
			return fmt.Errorf("%w; it may be stopped on both sides, so run the takeover again: %w", err, undoErr)
		}
		return fmt.Errorf("%w; it is %s on the Java cluster again", err, c.State)
	}
	c.Result = Moved
	return nil
}

// handOver stops Java's connector, and gives its last offsets to a stopped one of Troupe.
func (t *Takeover) handOver(ctx context.Context, c *Connector) error {
	last, err := t.stopJava(ctx, c)
	if err != nil {
		return ofJava(err)
	}
	offsets, err := t.review(ctx, c, last)
	if err != nil {
		return err
	}
	if len(c.Problems) > 0 {
		return fmt.Errorf("%s: %s", c.Problems[0].Setting, c.Problems[0].Message)
	}
	if err := t.create(ctx, c); err != nil {
		return err
	}
	// A deleted connector of this name can have left offsets. A sink's group is also Java's.
	if c.Type == "source" {
		err = t.Troupe.ResetOffsets(ctx, c.Name)
	}
	if err != nil || len(offsets) == 0 {
		return err
	}
	return t.Troupe.AlterOffsets(ctx, c.Name, offsets)
}

func (t *Takeover) create(ctx context.Context, c *Connector) (err error) {
	if c.exists {
		_, err = t.Troupe.Put(ctx, c.Name, c.settings)
		return err
	}
	_, err = t.Troupe.Create(ctx, client.Creation{Name: c.Name, Config: c.settings, InitialState: state.Stopped})
	c.exists = !client.HasStatus(err, http.StatusBadRequest) // without a response it may exist
	return err
}

// stopJava returns the offsets of a connector once its tasks have ended.
func (t *Takeover) stopJava(ctx context.Context, c *Connector) ([]client.Offset, error) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	if err := t.requestStop(ctx, c); err != nil {
		return nil, err
	}
	before, beforeErr := t.offsetsIfStopped(ctx, c.Name)
	for delay.For(ctx, quietTime) {
		now, err := t.offsetsIfStopped(ctx, c.Name)
		if err == nil && beforeErr == nil && reflect.DeepEqual(now, before) {
			return now, nil
		}
		before, beforeErr = now, err
	}
	return nil, fmt.Errorf("the connector has not stopped: %w", errors.Join(beforeErr, ctx.Err()))
}

// requestStop leaves a stopped connector alone. Java would write to its topic of configurations,
// which a promoted mirror then reports as lacking records.
func (t *Takeover) requestStop(ctx context.Context, c *Connector) error {
	if c.State == state.Stopped {
		return nil
	}
	err := t.Java.Stop(ctx, c.Name)
	for client.HasStatus(err, http.StatusConflict) && delay.For(ctx, quietTime) { // a rebalance
		err = t.Java.Stop(ctx, c.Name)
	}
	return err
}

func (t *Takeover) offsetsIfStopped(ctx context.Context, name string) ([]client.Offset, error) {
	status, err := t.Java.Status(ctx, name)
	if err != nil {
		return nil, err
	}
	isActive := func(task client.TaskStatus) bool { return task.State != state.Failed && task.State != state.Unassigned }
	if status.Connector.State != state.Stopped || slices.ContainsFunc(status.Tasks, isActive) {
		return nil, errors.New("its tasks still run")
	}
	offsets, err := t.Java.Offsets(ctx, name)
	slices.SortFunc(offsets, func(a, b client.Offset) int { return strings.Compare(fmt.Sprint(a.Partition), fmt.Sprint(b.Partition)) })
	return offsets, err
}

// undo lets Java's connector continue once Troupe's is gone.
func (t *Takeover) undo(ctx context.Context, c *Connector) error {
	if c.exists {
		if err := t.Troupe.Delete(ctx, c.Name); err != nil && !client.HasStatus(err, http.StatusNotFound) {
			return err
		}
	}
	return ofJava(setState(ctx, t.Java, c))
}

// setState gives a stopped connector the state that it had on the Java cluster.
func setState(ctx context.Context, on *client.Client, c *Connector) error {
	switch c.State {
	case state.Running:
		return on.Resume(ctx, c.Name)
	case state.Paused:
		return on.Pause(ctx, c.Name)
	}
	return nil
}
