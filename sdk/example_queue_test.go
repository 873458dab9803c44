package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

func ExampleTopic_Queue() {
	images := sdk.NewTopic(client, "images", sdk.String())
	if err := images.Produce(ctx, "", "cat.png"); err != nil {
		log.Fatal(err)
	}
	queue := images.Queue("resizers")
	queue.Parallel = 4
	ctx, stop := context.WithCancel(ctx)
	err := queue.Work(ctx, func(_ context.Context, job sdk.Record[string]) error {
		fmt.Println("resized", job.Value)
		stop() // a service would go on
		return nil
	})
	fmt.Println(err)
	// Output:
	// resized cat.png
	// <nil>
}

func ExampleTopic_EnsureQueue() {
	thumbnails := sdk.NewTopic(client, "thumbnails", sdk.String())
	queue, err := thumbnails.EnsureQueue(ctx, sdk.TopicSpec{})
	if err != nil {
		log.Fatal(err)
	}
	if err := thumbnails.Produce(ctx, "", "cat.png"); err != nil {
		log.Fatal(err)
	}
	queue.Parallel = 4
	ctx, stop := context.WithCancel(ctx)
	err = queue.Work(ctx, func(_ context.Context, job sdk.Record[string]) error {
		fmt.Println("resized", job.Value)
		stop() // a service would go on
		return nil
	})
	fmt.Println(err)
	// Output:
	// resized cat.png
	// <nil>
}

func ExampleQueue() {
	webhooks := sdk.NewTopic(client, "webhooks", sdk.String())
	if err := webhooks.Produce(ctx, "", "not a URL"); err != nil {
		log.Fatal(err)
	}
	dead := sdk.NewTopic(client, "dlq.webhooks", sdk.String())
	if err := dead.Ensure(ctx, sdk.TopicSpec{Settings: map[string]string{"errors.deadletterqueue.group.enable": "true"}}); err != nil {
		log.Fatal(err)
	}
	queue := webhooks.Queue("callers")
	queue.Settings = map[string]string{
		"share.retry.backoff.ms":                    "1000",
		"errors.deadletterqueue.topic.name":         dead.Name(),
		"errors.deadletterqueue.copy.record.enable": "true",
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go queue.Work(ctx, func(context.Context, sdk.Record[string]) error {
		return sdk.Final(errors.New("the address is not valid"))
	})
	for letter, err := range dead.Read(ctx, sdk.ReadOptions{}) {
		fmt.Println(letter.Value, err)
		break
	}
	// Output: not a URL <nil>
}

func ExampleQueue_Work() {
	uploads := sdk.NewTopic(client, "queued-uploads", sdk.String())
	if err := uploads.Produce(ctx, "", "report.pdf"); err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(ctx)
	err := uploads.Queue("uploaders").Work(ctx, func(_ context.Context, job sdk.Record[string]) error {
		if job.Attempt == 1 {
			return errors.New("the server is busy") // the job is delivered again
		}
		fmt.Println(job.Value, "is uploaded at delivery", job.Attempt)
		stop()
		return nil
	})
	fmt.Println(err)
	// Output:
	// report.pdf is uploaded at delivery 2
	// <nil>
}

func ExampleTopic_Enqueue() {
	letters := sdk.NewTopic(client, "newsletters", sdk.String())
	err := errors.Join(
		letters.Enqueue(ctx, "anna", "how was it?", sdk.Delay(200*time.Millisecond), sdk.Priority(0)),
		letters.Enqueue(ctx, "anna", "news"),
		letters.Enqueue(ctx, "anna", "your password", sdk.Priority(9)))
	if err != nil {
		log.Fatal(err)
	}
	queue := letters.Queue("mailers")
	queue.Parallel = 1
	queue.Settings = map[string]string{"share.priority.enable": "true", "share.delay.max.ms": "86400000"}
	ctx, stop := context.WithCancel(ctx)
	err = queue.Work(ctx, func(_ context.Context, job sdk.Record[string]) error {
		fmt.Println(job.Value)
		if job.Value == "how was it?" {
			stop()
		}
		return nil
	})
	fmt.Println(err)
	// Output:
	// your password
	// news
	// how was it?
	// <nil>
}

func ExamplePriority() {
	batch := []sdk.Record[string]{{Value: "fire"}, {Value: "flood"}}
	for i := range batch {
		batch[i].Headers = append(batch[i].Headers, sdk.Priority(31))
	}
	fmt.Println(sdk.NewTopic(client, "queued-alarms", sdk.String()).ProduceBatch(ctx, batch))
	// Output: <nil>
}

func ExampleDelay() {
	header := sdk.Delay(time.Minute)
	fmt.Printf("%s: %s\n", header.Key, header.Value)
	// Output: troupe-delay-ms: 60000
}

func ExampleDeliverAt() {
	header := sdk.DeliverAt(time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC))
	fmt.Printf("%s: %s\n", header.Key, header.Value)
	// Output: troupe-deliver-at: 1893456000000
}

func ExampleTTL() {
	header := sdk.TTL(time.Hour)
	fmt.Printf("%s: %s\n", header.Key, header.Value)
	// Output: troupe-ttl-ms: 3600000
}
