package filter

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"time"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/env"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
)

// Limits of an expression, and of its work for one record.
const (
	expressionMax = 1000
	nestingMax    = 32
	costMax       = 1_000_000
	elementsMax   = 4 << 20
	timeMax       = 2 * time.Second
	// patternMax limits the instructions of a regular expression, and matchStepsMax their number times
	// the length of the text: a match cannot be interrupted.
	patternMax    = 1000
	matchStepsMax = 32 << 20
)

// ErrTooCostly is wrapped by the error for an expression that exceeds a limit for one record.
var ErrTooCostly = errors.New("the filter needs too much time or memory")

// errTooLarge is wrapped by the failure for a record that might match if it were smaller.
var errTooLarge = errors.New("too large for the filter")

// expression is a compiled expression. It can reach nothing but its record.
type expression struct {
	ctx      context.Context
	program  cel.Program
	decoder  *decode.Decoder
	patterns map[string]pattern
	// deadline ends the work for the current record.
	deadline time.Time
}

type pattern struct {
	*regexp.Regexp
	instructions int
}

func compile(ctx context.Context, source string, decoder *decode.Decoder) (*expression, error) {
	if utf8.RuneCountInString(source) > expressionMax {
		return nil, fmt.Errorf("it is longer than %d characters", expressionMax)
	}
	e := &expression{ctx: ctx, decoder: decoder, patterns: map[string]pattern{}}
	environment, err := cel.NewCustomEnv(append(declarations(), e.library()...)...)
	if err != nil {
		return nil, err
	}
	tree, issues := environment.Compile(source)
	if issues.Err() == nil {
		issues = cel.NewIssuesWithSourceInfo(common.NewErrors(tree.Source()), tree.NativeRep().SourceInfo())
		ast.PreOrderVisit(tree.NativeRep().Expr(), ast.NewExprVisitor(func(x ast.Expr) {
			if err := e.checkCall(x); err != nil {
				issues.ReportErrorAtID(x.ID(), "%v", err)
			}
		}))
	}
	if issues.Err() != nil {
		return nil, errors.New(strings.NewReplacer("ERROR: <input>:1:", "column ", " (in container '')", "").Replace(issues.String()))
	}
	if result := tree.OutputType(); !result.IsExactType(cel.BoolType) && !result.IsExactType(cel.DynType) {
		return nil, fmt.Errorf("its result is a %s, and must be true or false", result)
	}
	e.program, err = environment.Program(tree, cel.CostLimit(costMax), cel.MemoryLimit(elementsMax), cel.InterruptCheckFrequency(1))
	return e, err
}

func (e *expression) library() []cel.EnvOption {
	two := []*cel.Type{cel.StringType, cel.StringType}
	lower := func(v ref.Val) ref.Val { return types.String(strings.ToLower(string(v.(types.String)))) }
	replaced := []*env.Function{{Name: "matches"}}
	for _, name := range lenientOperators {
		replaced = append(replaced, &env.Function{Name: name})
	}
	return []cel.EnvOption{
		cel.StdLib(cel.StdLibSubset(&env.LibrarySubset{ExcludeFunctions: replaced})), declareLenientOperators,
		cel.CrossTypeNumericComparisons(true), cel.ParserRecursionLimit(nestingMax), cel.EnableIdentifierEscapeSyntax(),
		cel.Function("matches", cel.MemberOverload("text_matches", two, cel.BoolType, cel.BinaryBinding(e.matches)),
			cel.Overload("matches_text", two, cel.BoolType, cel.BinaryBinding(e.matches))),
		cel.Function("lowerAscii", cel.MemberOverload("text_lower", two[:1], cel.StringType, cel.UnaryBinding(lower))),
	}
}

// checkCall compiles the regular expressions, and refuses the names of time zones, which are files.
func (e *expression) checkCall(x ast.Expr) error {
	if x.Kind() != ast.CallKind || len(x.AsCall().Args()) == 0 {
		return nil
	}
	name, arguments := x.AsCall().FunctionName(), x.AsCall().Args()
	last, isLiteral := arguments[len(arguments)-1].AsLiteral().(types.String)
	switch {
	case strings.HasPrefix(name, "get") && last != "UTC" && !strings.Contains(string(last), ":"):
		return errors.New(`write the time zone as an offset, like "+02:00"`)
	case name != "matches":
		return nil
	case !isLiteral:
		return errors.New("write the regular expression in quotes")
	}
	parsed, err := syntax.Parse(string(last), syntax.Perl)
	if err != nil {
		return err
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil || len(program.Inst) > patternMax {
		return errors.New("the regular expression is too large")
	}
	compiled, err := regexp.Compile(string(last))
	e.patterns[string(last)] = pattern{compiled, len(program.Inst)}
	return err
}

func (e *expression) matches(text, source ref.Val) ref.Val {
	s, p := string(text.(types.String)), e.patterns[string(source.(types.String))]
	if len(s)*p.instructions > matchStepsMax || time.Now().After(e.deadline) {
		return types.WrapErr(fmt.Errorf("%w: a text is too long for this regular expression", errTooLarge))
	}
	return types.Bool(p.MatchString(s))
}

// evaluate returns a failure if the expression has no result for a record, as for a missing field.
func (e *expression) evaluate(r *read.Record) (matches bool, failure, err error) {
	e.deadline = time.Now().Add(timeMax)
	ctx, cancel := context.WithDeadline(e.ctx, e.deadline)
	defer cancel()
	variables := &variables{record: r, decoder: e.decoder}
	result, _, failure := e.program.ContextEval(ctx, variables)
	_, isCancelled := errors.AsType[interpreter.EvalCancelledError](failure)
	switch {
	case e.ctx.Err() != nil:
		return false, nil, e.ctx.Err()
	case isCancelled || failure != nil && ctx.Err() != nil:
		return false, nil, fmt.Errorf("%w for offset %d of partition %d", ErrTooCostly, r.Offset, r.Partition)
	case failure == nil && result.Type() != types.BoolType:
		return false, errors.New("its result is neither true nor false"), nil
	}
	return result == types.True, failure, nil
}
