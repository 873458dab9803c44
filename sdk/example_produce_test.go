package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

func ExampleTopic_Ensure() {
	shelves := sdk.NewTopic(client, "shelves", sdk.JSON[int]())
	err := shelves.Ensure(ctx, sdk.TopicSpec{Partitions: 6, Settings: map[string]string{"cleanup.policy": "compact"}})
	fmt.Println(err)
	fmt.Println(shelves.Ensure(ctx, sdk.TopicSpec{Partitions: 12}))
	// Output:
	// <nil>
	// shelves: the topic exists and differs: it has 6 partitions instead of 12
}

func ExampleTopicSpec() {
	spec := sdk.TopicSpec{Partitions: 3, Replicas: 1, Settings: map[string]string{"retention.ms": "86400000"}}
	fmt.Println(sdk.NewTopic(client, "downloads", sdk.String()).Ensure(ctx, spec))
	// Output: <nil>
}

func ExampleTopic_ProduceRecord() {
	r := sdk.Record[string]{Key: "anna", Value: "shipped", Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("depot")}}}
	if err := sdk.NewTopic(client, "parcels", sdk.String()).ProduceRecord(ctx, &r); err != nil {
		log.Fatal(err)
	}
	fmt.Println("offset", r.Offset)
	// Output: offset 0
}

func ExampleTopic_ProduceTo() {
	r := sdk.Record[string]{Value: "reload"}
	if err := sdk.NewTopic(client, "signals", sdk.String()).ProduceTo(ctx, 2, &r); err != nil {
		log.Fatal(err)
	}
	fmt.Println(r.Partition, r.Offset)
	// Output: 2 0
}

func ExampleFuture_Result() {
	future := sdk.NewTopic(client, "receipts", sdk.String()).ProduceAsync(ctx, "anna", "paid")
	_, offset, err := future.Result()
	fmt.Println(offset, err)
	// Output: 0 <nil>
}

func ExampleBatchError() {
	batch := []sdk.Record[string]{{Value: "small"}, {Value: strings.Repeat("x", 2<<20)}}
	err := sdk.NewTopic(client, "scans", sdk.String()).ProduceBatch(ctx, batch)
	if failed, ok := errors.AsType[*sdk.BatchError](err); ok {
		for i, err := range failed.Errors {
			fmt.Println(i, "written:", err == nil, "perhaps written:", errors.Is(err, sdk.ErrOutcomeUnknown))
		}
	}
	// Output:
	// 0 written: true perhaps written: false
	// 1 written: false perhaps written: false
}

func ExampleClient_Shutdown() {
	client, err := sdk.Connect(ctx, "")
	if err != nil {
		log.Fatal(err)
	}
	sdk.NewTopic(client, "farewells", sdk.String()).ProduceAsync(ctx, "", "bye")
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	fmt.Println(client.Shutdown(ctx)) // nil: the record is written
	// Output: <nil>
}

func ExampleClient_Redrive() {
	buryOne("refunds", "accounting")
	returned, err := client.Redrive(ctx, "accounting", sdk.RedriveOptions{})
	fmt.Println(returned, err)
	// Output: 1 <nil>
}

func ExampleRedriveOptions() {
	buryOne("coupons", "marketing")
	options := sdk.RedriveOptions{Reason: "codec", Since: time.Now().Add(-time.Hour), DryRun: true}
	fmt.Println(client.Redrive(ctx, "marketing", options))
	// Output: 1 <nil>
}

func ExampleLetter() {
	buryOne("ratings", "ranking")
	_, err := client.Redrive(ctx, "ranking", sdk.RedriveOptions{Report: func(l sdk.Letter) { fmt.Println(l.Topic, l.Key, l.Offset, l.Err) }})
	if err != nil {
		log.Fatal(err)
	}
	// Output: ratings anna 0 <nil>
}

// buryOne gives a group one dead letter.
func buryOne(topic, group string) {
	batch := []sdk.Record[string]{{Key: "anna", Value: "no number"}, {Key: "anna", Value: "1"}}
	err := sdk.NewTopic(client, topic, sdk.String()).ProduceBatch(ctx, batch)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err = sdk.NewTopic(client, topic, sdk.JSON[int]()).Group(group).Consume(ctx, func(context.Context, sdk.Record[int]) error {
		stop()
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
