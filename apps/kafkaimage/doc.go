// Package kafkaimage is the logic of the container image that stands in for Kafka's images: those
// of Apache, Confluent, Bitnami and wurstmeister. The image's scripts only call it, as
// "troupe kafka-image PROGRAM".
//
// A container either does what it did with Kafka, or stops with a message that names what to
// change. Package node reads the variables that are named after settings. This package adds what
// depends on the container: mounts, files at known paths, and the variables of start scripts.
//
// The production image has none of these rules. CheckContainer reports where they would act.
package kafkaimage
