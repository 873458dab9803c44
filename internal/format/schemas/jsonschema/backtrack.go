package jsonschema

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"sync"
	"unicode/utf8"
)

const (
	// The backtracker counts ticks, which are a fraction of a step. An instruction takes one, and so
	// do bytesPerTick bytes of ASCII in a run. Another character takes runeTicks.
	ticksPerStep = 4
	bytesPerTick = 4
	runeTicks    = 2
	// framesMax limits the stack of a match to 64 MiB.
	framesMax = 1 << 22
	// pooledFramesMax is the size of the largest stack that is used again.
	pooledFramesMax = 1 << 14
)

// frame is a choice that is left: to go on with an instruction at the offsets from high down to
// low, which are a stride apart. A negative instruction is the complement of a register whose value
// was high.
type frame struct{ instruction, high, low, stride int32 }

// backtracker matches as JavaScript does. Its results mean nothing once ticks is negative.
type backtracker struct {
	instructions []instruction
	text         []byte
	ticks        int
	stack        []frame
	registers    []int32
}

var backtrackers = sync.Pool{New: func() any { return new(backtracker) }}

// backtrack reports whether a pattern occurs in a text, and takes the cost from steps.
func backtrack(p *program, text []byte, steps *int) (found bool) {
	b := backtrackers.Get().(*backtracker)
	b.instructions = p.instructions
	b.text = text
	b.ticks = (*steps - 1) * ticksPerStep
	b.stack = b.stack[:0]
	b.registers = slices.Grow(b.registers[:0], int(p.registers))[:p.registers]
	clear(b.registers[:groupRegisters])
	first, last := &p.instructions[p.start], len(text)
	if first.assertion == syntax.OpBeginText {
		last = 0
	}
	for at := 0; at <= last && !found && b.ticks >= 0; at++ {
		b.ticks--
		found = b.canStart(first, at) && b.match(p.start, at)
	}
	*steps = b.ticks / ticksPerStep
	if b.ticks < 0 {
		*steps = -1
	}
	b.instructions = nil
	b.text = nil
	if cap(b.stack) <= pooledFramesMax {
		backtrackers.Put(b)
	}
	return found
}

// canStart reports whether a character begins at an offset, and a match may go on there.
func (b *backtracker) canStart(in *instruction, at int) bool {
	if at >= len(b.text) {
		return in.starts[0]&1 != 0
	}
	return in.starts.has(b.text[at]) && utf8.RuneStart(b.text[at])
}

// match reports whether the instructions from pc on reach opAccept. It recurses only for a
// lookaround, and leaves no choice on the stack.
func (b *backtracker) match(pc int32, at int) bool {
	base := len(b.stack)
	for b.ticks--; b.ticks >= 0; b.ticks-- {
		in := &b.instructions[pc]
		pc = in.next
		switch in.op {
		case opAccept:
			b.dropChoices(base)
			return true
		case opCharacter:
			at = b.character(in, at)
		case opRun:
			at = b.run(in, at)
		case opAssert:
			if !b.holds(in.assertion, at) {
				at = -1
			}
		case opSplit:
			pc = b.choose(in.next, in.other, at)
		case opLook, opLookNot:
			if found := b.canStart(&b.instructions[in.other], at) && b.match(in.other, at); found != (in.op == opLook) {
				at = -1
			}
		case opReference:
			at = b.reference(in, at)
		case opSave:
			b.set(in.register, at)
		case opCapture:
			opened := int(b.registers[in.register])
			b.set(in.register+1, min(opened, at))
			b.set(in.register+2, max(opened, at))
		case opReset:
			b.set(in.register, 0)
		case opGreedy, opLazy:
			pc = b.repeat(in, at)
		case opRound:
			at = b.endRound(in, at)
		}
		if at < 0 {
			pc, at = b.resume(base)
			if at < 0 {
				break
			}
		}
	}
	return false
}

func (b *backtracker) push(f frame) {
	b.ticks--
	switch {
	case len(b.stack) >= framesMax:
		b.ticks = -1
		return
	case len(b.stack) == cap(b.stack):
		b.stack = append(make([]frame, 0, max(64, 2*len(b.stack))), b.stack...)
	}
	b.stack = append(b.stack, f)
}

// set changes a register until an earlier choice is resumed. That of a repetition is always set
// before it is read, so its old value is of no use without a choice.
func (b *backtracker) set(register int32, value int) {
	if len(b.stack) > 0 || register < groupRegisters {
		b.push(frame{instruction: ^register, high: b.registers[register]})
	}
	b.registers[register] = int32(value)
}

// choose returns the instruction to go on with, and keeps the second for later if both may match.
func (b *backtracker) choose(first, second int32, at int) int32 {
	if !b.canStart(&b.instructions[first], at) {
		return second
	}
	if b.canStart(&b.instructions[second], at) {
		b.keep(second, int32(at))
	}
	return first
}

// keep adds a choice. Those of rounds with equal lengths share a frame.
func (b *backtracker) keep(pc, at int32) {
	if n := len(b.stack); n > 0 {
		if f := &b.stack[n-1]; f.instruction == pc && at > f.high && (f.high == f.low || at-f.high == f.stride) {
			f.stride = at - f.high
			f.high = at
			return
		}
	}
	b.push(frame{instruction: pc, high: at, low: at, stride: 1})
}

// resume takes the latest choice above a height of the stack. The offset is -1 if there is none.
func (b *backtracker) resume(base int) (pc int32, at int) {
	for len(b.stack) > base {
		f := &b.stack[len(b.stack)-1]
		if f.instruction < 0 {
			b.registers[^f.instruction] = f.high
			b.stack = b.stack[:len(b.stack)-1]
			continue
		}
		at = int(f.high)
		for in := &b.instructions[f.instruction]; at > int(f.low) && !b.canStart(in, at); {
			at -= int(f.stride)
		}
		b.ticks -= 1 + (int(f.high)-at)/bytesPerTick
		f.high = int32(at) - f.stride
		if f.high < f.low {
			b.stack = b.stack[:len(b.stack)-1]
		}
		return f.instruction, at
	}
	return 0, -1
}

// dropChoices keeps only the old values of groups above a height of the stack.
func (b *backtracker) dropChoices(base int) {
	b.ticks -= (len(b.stack) - base) / bytesPerTick
	kept := slices.DeleteFunc(b.stack[base:], func(f frame) bool { return f.instruction >= 0 || ^f.instruction >= groupRegisters })
	b.stack = b.stack[:base+len(kept)]
}

// character returns the offset after a character, or -1. So do run, reference and endRound.
func (b *backtracker) character(in *instruction, at int) int {
	var r rune
	var size int
	switch {
	case in.backward:
		r, size = utf8.DecodeLastRune(b.text[:at])
		size = -size
	case at == len(b.text) || !in.members.has(b.text[at]):
		return -1
	case b.text[at] < lastByte:
		return at + 1
	default:
		r, size = utf8.DecodeRune(b.text[at:])
	}
	b.ticks -= runeTicks
	if size == 0 || !in.hasRune(r) {
		return -1
	}
	return at + size
}

func (b *backtracker) run(in *instruction, at int) int {
	text, low, n := b.text, at, 0
	for n < in.count.max && at < len(text) && in.members.has(text[at]) {
		if text[at] < lastByte {
			at++
		} else if end := b.character(in, at); end >= 0 && b.ticks >= 0 {
			at = end
		} else {
			break
		}
		n++
		if n == in.count.min {
			low = at
		}
	}
	b.ticks -= (n + bytesPerTick - 1) / bytesPerTick
	if n < in.count.min {
		return -1
	}
	if at > low && in.members.overlaps(&b.instructions[in.next].starts) {
		b.push(frame{instruction: in.next, high: int32(at - 1), low: int32(low), stride: 1})
	}
	return at
}

func (b *backtracker) reference(in *instruction, at int) int {
	group := b.text[b.registers[in.register+1]:b.registers[in.register+2]]
	b.ticks -= len(group) / (bytesPerStep * bytesPerTick)
	switch {
	case in.backward && bytes.HasSuffix(b.text[:at], group):
		return at - len(group)
	case !in.backward && bytes.HasPrefix(b.text[at:], group):
		return at + len(group)
	}
	return -1
}

// rounds returns the rounds of a repetition so far. Without a most, it stops at the least.
func (b *backtracker) rounds(in *instruction) int {
	if !in.isCounted() {
		return 0
	}
	return int(b.registers[in.register])
}

// repeat returns the instruction with which a repetition goes on.
func (b *backtracker) repeat(in *instruction, at int) int32 {
	switch rounds := b.rounds(in); {
	case rounds < in.count.min:
		return in.other
	case rounds == in.count.max:
		return in.next
	case in.op == opLazy:
		return b.choose(in.next, in.other, at)
	}
	return b.choose(in.other, in.next, at)
}

// endRound counts a round. One beyond the least must consume something.
func (b *backtracker) endRound(in *instruction, at int) int {
	rounds := b.rounds(in)
	if rounds >= in.count.min && !in.consumes && at == int(b.registers[in.register+1]) {
		return -1
	}
	if rounds < in.count.min || in.count.max != unlimited {
		b.set(in.register, rounds+1)
	}
	return at
}

// holds checks an operator that consumes nothing.
func (b *backtracker) holds(op syntax.Op, at int) bool {
	before, after := rune(-1), rune(-1)
	if at > 0 {
		before = rune(b.text[at-1])
	}
	if at < len(b.text) {
		after = rune(b.text[at])
	}
	switch op {
	case syntax.OpBeginText:
		return before < 0
	case syntax.OpEndText:
		return after < 0
	case syntax.OpBeginLine:
		return before < 0 || before == '\n'
	case syntax.OpEndLine:
		return after < 0 || after == '\n'
	case syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return (syntax.IsWordChar(before) != syntax.IsWordChar(after)) == (op == syntax.OpWordBoundary)
	}
	return false
}
