// Package kafkatools has Kafka's common command-line tools for the development image, without Java.
//
// Scripts parse the output of these tools. So standard output and the exit code equal those of
// Kafka 4.3, even where they surprise: several tools print errors on standard output, and some
// exit with 0 after a failure. Flags that Kafka 4 has removed still work. Any other flag, property
// or class is refused by name. tests/kafkatools compares the tools with Kafka's own.
package kafkatools

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
)

// kafkaVersion is the release of Kafka whose output the tools have.
const kafkaVersion = "4.3.1"

// interruptedCode is the exit code of a JVM after Ctrl-C.
const interruptedCode = 130

type tool struct {
	name   string
	help   string
	syntax syntax
	run    func(*invocation) error
	// hasCommands is set if the first word names a command. The help of such a tool goes to
	// standard output, and is no failure.
	hasCommands bool
}

var tools = []*tool{
	&topicsTool, &producerTool, &consumerTool, &groupsTool, &configsTool, &aclsTool, &offsetsTool,
	&apiVersionsTool, &clusterTool, &quorumTool, &cubTool,
}

// invocation is one run of a tool.
type invocation struct {
	*options
	ctx      context.Context
	in       io.Reader
	out      io.Writer
	problems io.Writer
}

func (v *invocation) printf(format string, args ...any) {
	fmt.Fprintf(v.out, format, args...)
}

// warnf writes a line to standard error.
func (v *invocation) warnf(format string, args ...any) {
	fmt.Fprintf(v.problems, format+"\n", args...)
}

// Names returns the names of the tools, without ".sh".
func Names() (names []string) {
	for _, t := range tools {
		names = append(names, t.name)
	}
	return names
}

// Run runs the tool with one of the [Names], and returns its exit code. The end of ctx stands for
// a signal: the producer then flushes, and the consumer commits and leaves its group. Several
// goroutines can write to problems at once.
func Run(ctx context.Context, name string, args []string, in io.Reader, out, problems io.Writer) int {
	i := slices.IndexFunc(tools, func(t *tool) bool { return t.name == name })
	if i < 0 {
		fmt.Fprintf(problems, "%s is not supported\n", name)
		return 1
	}
	t := tools[i]
	v := &invocation{ctx: ctx, in: in, out: out, problems: problems}
	err := t.invoke(v, args)
	if ctx.Err() != nil {
		return interruptedCode
	}
	if err == nil {
		return 0
	}
	if !errors.Is(err, errReported) {
		v.warnf("%v", err)
	}
	if _, ok := errors.AsType[usageError](err); ok {
		v.warnf("Run '%s --help' for the supported options.", name)
	}
	return 1
}

func (t *tool) invoke(v *invocation, args []string) (err error) {
	v.options, err = t.syntax.parse(args)
	switch {
	case err != nil:
		return err
	case v.has("help") && t.hasCommands:
		v.printf("%s", t.help)
		return nil
	case v.has("help") || len(args) == 0:
		fmt.Fprint(v.problems, t.help)
		return errReported
	case v.has("version"):
		v.printf("%s\n", kafkaVersion)
		return nil
	}
	return t.run(v)
}

// kafkaErrorf returns an error in Kafka's own words, which are whole sentences.
func kafkaErrorf(format string, values ...any) error { return fmt.Errorf(format, values...) }
