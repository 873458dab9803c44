// Package rights sends every request of Kafka's protocol from a client that has all the rights
// which the request needs, some of them, or none. The broker's responses must be those of Apache
// Kafka 4.4.0, which are in testdata/kafka.txt.
//
//	go test -tags integration ./tests/rights                            a broker of this checkout
//	go test -tags integration ./tests/rights -broker HOST:PORT -record  write another's responses
//
// The other broker needs an authorizer, allow.everyone.if.no.acl.found=true and no ACLs. Kafka
// also needs its InMemoryTopologyDescriptionPlugin. The client is recognised by its address,
// 127.0.0.2, so that no authentication is needed.
package rights
