package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

func ExampleFinal() {
	cards := sdk.NewTopic(client, "cards", sdk.String())
	if err := cards.Produce(ctx, "anna", "expired"); err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go cards.Group("checkout").Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		return sdk.Final(fmt.Errorf("the card is %s", r.Value))
	})
	for letter, err := range sdk.NewTopic(client, "cards.dead-letters", sdk.String()).Read(ctx, sdk.ReadOptions{}) {
		fmt.Println(string(letter.Headers[0].Value), err)
		break
	}
	// Output: the card is expired <nil>
}

func ExampleRetryAfter() {
	mails := sdk.NewTopic(client, "mails", sdk.String())
	if err := mails.Produce(ctx, "anna", "welcome"); err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(ctx)
	err := mails.Group("sender").Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		if r.Attempt == 1 {
			return sdk.RetryAfter(50*time.Millisecond, errors.New("too many requests"))
		}
		fmt.Println("sent at attempt", r.Attempt)
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// sent at attempt 2
	// <nil>
}

func ExampleStop() {
	migrations := sdk.NewTopic(client, "migrations", sdk.String())
	if err := migrations.Produce(ctx, "anna", "version 3"); err != nil {
		log.Fatal(err)
	}
	errTooOld := errors.New("this program is too old")
	err := migrations.Group("migrator").Consume(ctx, func(context.Context, sdk.Record[string]) error {
		return sdk.Stop(errTooOld)
	})
	fmt.Println(errors.Is(err, errTooOld))
	// Output: true
}

func ExampleNewGroup() {
	refunds := sdk.NewTopic(client, "refunds", sdk.String())
	if err := refunds.Produce(ctx, "anna", "apples"); err != nil {
		log.Fatal(err)
	}
	group := sdk.NewGroup(client, "accounting", sdk.String(), "sales", "refunds")
	ctx, stop := context.WithCancel(ctx)
	err := group.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		fmt.Println(r.Topic, r.Value)
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// refunds apples
	// <nil>
}

func ExampleNewPatternGroup() {
	sensors := sdk.NewTopic(client, "sensors", sdk.String())
	if err := sensors.Produce(ctx, "anna", "21 degrees"); err != nil {
		log.Fatal(err)
	}
	group := sdk.NewPatternGroup(client, "weather", sdk.String(), "sensor.*")
	ctx, stop := context.WithCancel(ctx)
	err := group.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		fmt.Println(r.Topic, r.Value)
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// sensors 21 degrees
	// <nil>
}

func ExampleTopicPartition() {
	carts := sdk.NewTopic(client, "carts", sdk.String())
	if err := carts.Produce(ctx, "anna", "pears"); err != nil {
		log.Fatal(err)
	}
	group := carts.Group("cache")
	group.OnRevoked = func(_ context.Context, partitions []sdk.TopicPartition) error {
		fmt.Println("forget", len(partitions), "partitions of", partitions[0].Topic)
		return nil
	}
	ctx, stop := context.WithCancel(ctx)
	err := group.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		fmt.Println(r.Value)
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// pears
	// forget 4 partitions of carts
	// <nil>
}

func ExampleGroup_Health() {
	pings := sdk.NewTopic(client, "pings", sdk.String())
	if err := pings.Produce(ctx, "anna", "ping"); err != nil {
		log.Fatal(err)
	}
	group := pings.Group("monitor")
	fmt.Println(group.Health())
	ctx, stop := context.WithCancel(ctx)
	err := group.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		fmt.Println(r.Value, group.Health())
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// group monitor does not run
	// ping <nil>
	// <nil>
}

func ExampleGroup_Pause() {
	reports := sdk.NewTopic(client, "reports", sdk.String())
	if err := reports.Produce(ctx, "anna", "monday"); err != nil {
		log.Fatal(err)
	}
	group := reports.Group("reporter")
	group.Pause()
	ctx, stop := context.WithTimeout(ctx, 200*time.Millisecond)
	defer stop()
	fmt.Println(group.Consume(ctx, func(context.Context, sdk.Record[string]) error {
		return sdk.Stop(errors.New("no handler begins"))
	}))
	// Output: <nil>
}

func ExampleGroup_Resume() {
	backups := sdk.NewTopic(client, "backups", sdk.String())
	if err := backups.Produce(ctx, "anna", "tuesday"); err != nil {
		log.Fatal(err)
	}
	group := backups.Group("archiver")
	group.Pause()
	time.AfterFunc(100*time.Millisecond, group.Resume)
	ctx, stop := context.WithCancel(ctx)
	err := group.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		fmt.Println(r.Value)
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// tuesday
	// <nil>
}
