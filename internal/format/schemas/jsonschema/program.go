package jsonschema

import (
	"regexp/syntax"
	"slices"
)

// opcode is the action of an instruction. Each continues at next, unless it fails.
type opcode uint8

const (
	opAccept    opcode = iota // ends the pattern or a lookaround
	opCharacter               // consumes one of ranges
	opRun                     // consumes a count of ranges, as many as possible first
	opAssert                  // checks the assertion
	opSplit                   // continues at other if next fails
	opLook                    // needs a match at other
	opLookNot                 // needs no match at other
	opReference               // consumes the text of the group in the register
	opSave                    // puts the offset into the register
	opCapture                 // ends the group in the register
	opReset                   // sets the rounds in the register to 0
	opGreedy                  // chooses between another round at other, and next
	opLazy                    // does the same, and prefers next
	opRound                   // ends a round, which began at the offset in the register after it
)

// groupRegisters is the number of registers for groups. Each has three: the offset at which it was
// opened, and the start and end of its text. Each repetition has two more.
const groupRegisters = 3 * (groupsMax + 1)

// instruction is a state of the backtracker.
type instruction struct {
	op        opcode
	assertion syntax.Op
	// backward is set in a lookbehind, which is matched from its end.
	backward bool
	// consumes is set if no round of a repetition is empty.
	consumes              bool
	next, other, register int32
	count                 limits
	ranges                []rune
	// members has the bytes of ranges.
	members byteSet
	// starts has at least the bytes before which a match can go on from here. It saves most choices,
	// and with them the stack.
	starts byteSet
}

// byteSet is a set of bytes in which 127 stands for all above it too, and 0 for the end of a text
// too.
type byteSet [2]uint64

const lastByte = 127

var allBytes = byteSet{1<<64 - 1, 1<<64 - 1}

func (s *byteSet) has(b byte) bool {
	b = min(b, lastByte)
	return s[b>>6&1]>>(b&63)&1 != 0
}

func (s *byteSet) overlaps(other *byteSet) bool { return s[0]&other[0]|s[1]&other[1] != 0 }

func union(a, b byteSet) byteSet { return byteSet{a[0] | b[0], a[1] | b[1]} }

func bytesOf(ranges []rune) (s byteSet) {
	for i := 0; i < len(ranges) && !s.has(lastByte); i += 2 {
		for b := min(ranges[i], lastByte); b <= min(ranges[i+1], lastByte); b++ {
			s[b>>6] |= 1 << (b & 63)
		}
	}
	return s
}

// program is a pattern as the backtracker runs it. Its size does not depend on the counts.
type program struct {
	// instructions begins with the only opAccept.
	instructions     []instruction
	start, registers int32
	// references has a bit for each group whose text is needed.
	references uint
}

func newProgram(t *term) *program {
	p := &program{registers: groupRegisters, references: t.references}
	p.start = p.compile(t, p.add(instruction{op: opAccept, starts: allBytes}), false)
	return p
}

func (p *program) add(in instruction) int32 {
	p.instructions = append(p.instructions, in)
	return int32(len(p.instructions) - 1)
}

func (p *program) starts(at int32) byteSet { return p.instructions[at].starts }

// addEmpty adds an instruction that consumes nothing.
func (p *program) addEmpty(in instruction) int32 {
	in.starts = p.starts(in.next)
	return p.add(in)
}

func (p *program) addSplit(first, second int32) int32 {
	return p.add(instruction{op: opSplit, next: first, other: second, starts: union(p.starts(first), p.starts(second))})
}

func (p *program) addCharacter(ranges []rune, next int32, backward bool) int32 {
	in := instruction{op: opCharacter, ranges: ranges, members: bytesOf(ranges), next: next, backward: backward, starts: allBytes}
	if !backward {
		in.starts = in.members
	}
	return p.add(in)
}

// compile adds a term that is followed by an instruction, and returns its first instruction.
func (p *program) compile(t *term, next int32, backward bool) int32 {
	if ranges := t.ranges(); ranges != nil {
		return p.addCharacter(ranges, next, backward)
	}
	switch t.Op {
	case syntax.OpEmptyMatch:
	case syntax.OpLiteral:
		for _, r := range lastFirst(t.Rune, backward) {
			next = p.addCharacter(t.cases(r), next, backward)
		}
	case syntax.OpConcat:
		for _, part := range lastFirst(t.parts, backward) {
			next = p.compile(part, next, backward)
		}
	case syntax.OpAlternate:
		rest := p.compile(t.parts[len(t.parts)-1], next, backward)
		for _, part := range slices.Backward(t.parts[:len(t.parts)-1]) {
			rest = p.addSplit(p.compile(part, next, backward), rest)
		}
		return rest
	case syntax.OpCapture:
		return p.compileMarked(t, next, backward)
	case syntax.OpEndText:
		return p.add(instruction{op: opAssert, assertion: t.Op, next: next, starts: byteSet{1}})
	default:
		return p.addEmpty(instruction{op: opAssert, assertion: t.Op, next: next})
	}
	return next
}

// lastFirst yields the parts of a sequence, beginning with the one that is matched last.
func lastFirst[T any](parts []T, backward bool) func(func(int, T) bool) {
	if backward {
		return slices.All(parts)
	}
	return slices.Backward(parts)
}

func (p *program) compileMarked(t *term, next int32, backward bool) int32 {
	inner, register := t.parts[0], int32(3*t.group)
	switch t.mark {
	case markGreedy, markLazy:
		return p.compileRepetition(t, next, backward)
	case markAhead, markBehind:
		return p.addEmpty(instruction{op: opLook, other: p.compile(inner, 0, t.mark == markBehind), next: next})
	case markNotAhead, markNotBehind:
		return p.addEmpty(instruction{op: opLookNot, other: p.compile(inner, 0, t.mark == markNotBehind), next: next})
	case markReference:
		return p.add(instruction{op: opReference, register: register, next: next, backward: backward, starts: allBytes})
	}
	if p.references>>t.group&1 == 0 {
		return p.compile(inner, next, backward)
	}
	next = p.addEmpty(instruction{op: opCapture, register: register, next: next})
	return p.addEmpty(instruction{op: opSave, register: register, next: p.compile(inner, next, backward)})
}

func (p *program) compileRepetition(t *term, next int32, backward bool) int32 {
	inner := t.parts[0]
	for inner.mark == markGroup && p.references>>inner.group&1 == 0 {
		inner = inner.parts[0]
	}
	if ranges := inner.ranges(); ranges != nil && t.mark == markGreedy && !backward {
		run := instruction{op: opRun, ranges: ranges, members: bytesOf(ranges), count: t.count, next: next}
		run.starts = run.members
		if t.count.min == 0 {
			run.starts = union(run.members, p.starts(next))
		}
		return p.add(run)
	}
	loop := instruction{op: opGreedy, count: t.count, register: p.registers, next: next, starts: allBytes}
	if t.mark == markLazy {
		loop.op = opLazy
	}
	p.registers += 2
	head := p.add(loop)
	end := head
	if loop.isCounted() || !inner.consumes {
		end = p.addEmpty(instruction{op: opRound, count: t.count, register: loop.register, consumes: inner.consumes, next: head})
	}
	loop.other = p.compile(inner, end, backward)
	if !inner.consumes {
		loop.other = p.addEmpty(instruction{op: opSave, register: loop.register + 1, next: loop.other})
	}
	loop.starts = union(p.starts(loop.other), p.starts(next))
	p.instructions[head] = loop
	p.instructions[end].starts = loop.starts
	if loop.isCounted() {
		return p.addEmpty(instruction{op: opReset, register: loop.register, next: head})
	}
	return head
}

// isCounted reports whether the rounds of a repetition matter.
func (in *instruction) isCounted() bool { return in.count != limits{0, unlimited} }

// hasRune reports whether ranges has a character.
func (in *instruction) hasRune(r rune) bool {
	i, found := slices.BinarySearch(in.ranges, r)
	return found || i%2 == 1
}
