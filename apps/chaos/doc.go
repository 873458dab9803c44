// Package chaos is the command "troupe chaos". It runs an unchanged service twice without faults,
// then once for each fault, and compares the results.
//
// Each run has a new cluster of three nodes in memory. Each instance of the service has a listener
// of its own on every node, which is advertised at a relay. So the relay knows whose request it
// passes on, and can harm that instance at that very request.
//
// The decisions have no input or output: trigger chooses the requests, ending decides when a run is
// over, and compare finds the differences. docs/design/services.md has the reasons.
package chaos
