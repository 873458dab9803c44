// Command modules starts the image with Go's module, and runs round-trip with its address.
package main

import (
	"context"
	"log"
	"os"
	"os/exec"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func main() {
	ctx := context.Background()
	container, err := kafka.Run(ctx, "troupe-kafka")
	if err != nil {
		log.Fatal(err)
	}
	brokers, err := container.Brokers(ctx)
	if err != nil {
		log.Fatal(err)
	}
	roundTrip := exec.Command("round-trip", brokers[0])
	roundTrip.Stdout = os.Stdout
	roundTrip.Stderr = os.Stderr
	if err := roundTrip.Run(); err != nil {
		log.Fatal(err)
	}
}
