package sdk_test

import (
	"errors"
	"fmt"
	"log"

	"github.com/troupe-broker/troupe/sdk"
)

func ExampleTopic_Read() {
	visits := sdk.NewTopic(client, "page-visits", sdk.String())
	if err := visits.Produce(ctx, "anna", "home"); err != nil {
		log.Fatal(err)
	}
	for r, err := range visits.Read(ctx, sdk.ReadOptions{UntilEnd: true}) {
		if errors.Is(err, sdk.ErrUndecodable) {
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(r.Key, r.Value)
	}
	// Output: anna home
}

func ExampleReadOptions() {
	steps := sdk.NewTopic(client, "steps", sdk.String())
	batch := []sdk.Record[string]{{Key: "anna", Value: "first"}, {Key: "anna", Value: "second"}}
	if err := steps.ProduceBatch(ctx, batch); err != nil {
		log.Fatal(err)
	}
	from := batch[1]
	options := sdk.ReadOptions{Partitions: []int32{from.Partition}, Offsets: map[int32]int64{from.Partition: from.Offset}}
	for r, err := range steps.Read(ctx, options) {
		fmt.Println(r.Value, err)
		break // otherwise the loop waits for more
	}
	// Output: second <nil>
}

func ExampleTable_Changes() {
	table := tableOf("origins", "apple", "Tyrol")
	defer table.Close()
	for change, err := range table.Changes(ctx) {
		if err != nil {
			log.Print(err) // the table goes on
			continue
		}
		fmt.Println(change.Key, change.New, change.Created)
		break // a service would go on
	}
	// Output: apple Tyrol true
}

func ExampleChange() {
	table := tableOf("seasons", "apple", "autumn")
	defer table.Close()
	for change, err := range table.Changes(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		if change.Deleted {
			fmt.Println(change.Key, "was", change.Old)
			break
		}
		if err := sdk.NewTopic(client, "seasons", sdk.String()).Delete(ctx, change.Key); err != nil {
			log.Fatal(err)
		}
	}
	// Output: apple was autumn
}

func ExampleTable_Len() {
	table := tableOf("tastes", "apple", "sweet")
	defer table.Close()
	fmt.Println(table.Len())
	// Output: 1
}

func ExampleTable_Err() {
	table := tableOf("scents", "apple", "fresh")
	fmt.Println(table.Err())
	table.Close()
	fmt.Println(table.Err())
	// Output:
	// <nil>
	// scents: the table is closed
}
