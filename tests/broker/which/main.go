// Command which prints the path of the tests' shared build of troupe, for tests that may not import
// package broker.
package main

import (
	"fmt"
	"log"

	"github.com/troupe-broker/troupe/tests/broker"
)

func main() {
	path, err := broker.Executable()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(path)
}
