package kafkatools

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	s := syntax{
		switches: "list all all-topics", values: "topic topic-id partitions server", optional: "state",
		refused: "partition-limit reader", recent: "partition-limit",
		aliases: map[string]string{"broker-list": "server"},
	}
	for line, want := range map[string]string{
		"--list --topic a":       "list topic=a",
		"-list -topic=a=b":       "list topic=a=b",
		"--topic= --li":          "topic= list",
		"--topic --list":         "topic=--list",
		"--topic a --topic b":    "topic=a topic=b",
		"--all --all-t":          "all all-topics",
		"--partition 1":          "partitions=1",
		"--broker-list a --br b": "server=a server=b",
		"--state --list":         "state list",
		"--state a word":         "state=a [word]",
		"--list -- --topic":      "list [--topic]",
		"--top a":                "top is not a recognized option",
		"--=a":                   " is not a recognized option",
		"--topic":                "Option topic requires an argument",
		"--read":                 "--reader is not supported by this version of the tool, which is part of Troupe",
	} {
		o, err := s.parse(strings.Fields(line))
		got := fmt.Sprint(err)
		if err == nil {
			var parts []string
			for _, g := range o.given {
				if g.hasValue {
					g.name += "=" + g.value
				}
				parts = append(parts, g.name)
			}
			if o.words != nil {
				parts = append(parts, fmt.Sprint(o.words))
			}
			got = strings.Join(parts, " ")
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// TestRefusals checks mistakes that end a tool before it connects.
func TestRefusals(t *testing.T) {
	const producer, consumer = "kafka-console-producer --topic a ", "kafka-console-consumer --topic a "
	for line, want := range map[string]string{
		"kafka-topics --list --zookeeper z:2181":                    "use --bootstrap-server",
		"cub kafka-ready 1 1 -z z:2181":                             "use --bootstrap-server",
		"cub zk-ready z:2181 1":                                     "zk-ready is not supported",
		"kafka-topics --list --create":                              "exactly one action",
		consumer + "--topic b":                                      "multiple arguments for option topic",
		consumer + "--max-messages x":                               "Cannot parse argument 'x'",
		consumer + "--formatter a.B":                                "a.B is not supported",
		consumer + "--property print.colour=true":                   "print.colour is not supported",
		producer + "--producer-property ssl.cipher.suites=A":        "ssl.cipher.suites is not supported",
		producer + "--producer-property sasl.login.class=A":         "sasl.login.class is not supported",
		producer + "--producer-property sasl.mechanism=PLAIN":       "sasl.mechanism has no effect",
		producer + "--producer-property transactional.id=a":         "transactional.id is not supported",
		"kafka-configs --describe --entity-type broker-loggers":     "broker-loggers is not supported",
		"kafka-configs --alter --topic a --add-config retention.ms": "must be in the format",
	} {
		words := append(strings.Fields(line), "--bootstrap-server", "127.0.0.1:0")
		var out, problems strings.Builder
		code := Run(t.Context(), words[0], words[1:], strings.NewReader(""), &out, &problems)
		if code != 1 || !strings.Contains(problems.String(), want) {
			t.Errorf("%s: exit code %d and %q, want %q", line, code, &problems, want)
		}
	}
}

func TestLineEnds(t *testing.T) {
	var got []string
	for scanner := newLineScanner(strings.NewReader("a\r\nb\r\rc\n\nd")); scanner.Scan(); {
		got = append(got, scanner.Text())
	}
	if want := []string{"a", "b", "", "c", "", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
