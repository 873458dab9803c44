package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/safeguards"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// checker finds the records that the target would refuse, delete or misread. The copy then stops
// before such a record, and has no transaction to abort.
type checker struct {
	options   *Options
	needsKeys bool
	// expiry is the timestamp below which the target's retention deletes records.
	expiry int64
	// expiresSooner is set if the source keeps records longer than the target.
	expiresSooner bool
	// agesByArrival reports whether the target ignores old timestamps. It asks at the first one.
	agesByArrival func() bool
	// expired counts the accepted records below expiry.
	expired    int64
	checkedIDs map[wire.SchemaID]bool
}

func newChecker(ctx context.Context, o *Options, source, target *topic) *checker {
	c := &checker{options: o, needsKeys: target.hasPolicy("compact"),
		checkedIDs: map[wire.SchemaID]bool{}}
	c.agesByArrival = sync.OnceValue(func() bool { return safeguards.AreOn(ctx, target.kafka) })
	if target.settings[timestampType] != "LogAppendTime" {
		c.expiry = time.Now().UnixMilli() - target.limit("retention.ms")
		c.expiresSooner = target.limit("retention.ms") < source.limit("retention.ms")
	}
	return c
}

func (c *checker) check(ctx context.Context, r *kgo.Record) error {
	millis := r.Timestamp.UnixMilli()
	isExpired := millis >= 0 && millis < c.expiry && !c.agesByArrival()
	switch {
	case c.needsKeys && r.Key == nil:
		return errors.New("the record has no key, which the target's cleanup.policy=compact requires")
	case r.Timestamp.Nanosecond()%int(time.Millisecond) != 0: // franz-go's nanoseconds have overflowed
		return errors.New("the record's timestamp is after the year 2262, and cannot be copied")
	case isExpired && c.expiresSooner:
		return fmt.Errorf("the record is from %s, so the target would delete it: "+
			"run 'troupe topic alter %s --config retention.ms=-1'",
			r.Timestamp.UTC().Format(time.RFC3339), c.options.Target.Topic)
	case isExpired:
		c.expired++
	}
	if !c.options.OtherCluster || c.options.Raw {
		return nil
	}
	if err := c.checkSchema(ctx, "-key", rest.Part{IsKey: true, Data: r.Key, Headers: r.Headers}); err != nil {
		return err
	}
	return c.checkSchema(ctx, "-value", rest.Part{Data: r.Value, Headers: r.Headers})
}

// checkSchema requires that a part's schema ID has the same meaning in both registries.
func (c *checker) checkSchema(ctx context.Context, suffix string, part rest.Part) error {
	id, ok := part.LikelySchemaID()
	if !ok || c.checkedIDs[id] {
		return nil
	}
	if err := c.compareSchemas(ctx, id, suffix); err != nil {
		return fmt.Errorf("the record seems to have schema %s: %w\n--raw copies the bytes without this check",
			rest.Name(id), err)
	}
	c.checkedIDs[id] = true
	return nil
}

func (c *checker) compareSchemas(ctx context.Context, id wire.SchemaID, suffix string) error {
	source, sourceErr := c.options.Source.Registry()
	target, targetErr := c.options.Target.Registry()
	if err := cmp.Or(sourceErr, targetErr); err != nil {
		return fmt.Errorf("comparing it needs --registry and --target-registry: %v", err)
	}
	want, err := source.ByID(ctx, id, c.options.SchemaContext+c.options.Source.Topic+suffix)
	if err != nil {
		return fmt.Errorf("the source's registry: %w", err)
	}
	got, err := target.ByID(ctx, id, c.options.SchemaContext+c.options.Target.Topic+suffix)
	switch {
	case errors.Is(err, rest.ErrUnknownID):
		return errors.New("the target's registry lacks it: run 'troupe schema copy' first")
	case err == nil && !equalSchemas(got, want):
		return errors.New("the ID belongs to another schema in the target's registry: " +
			"encode the records again with 'troupe produce --json --schema'")
	}
	return err
}

func equalSchemas(a, b *rest.Schema) bool {
	return a.Type() == b.Type() && a.LookupKey() == b.LookupKey() &&
		slices.Equal(a.Source().Imports, b.Source().Imports)
}
