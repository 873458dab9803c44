package filter

import (
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/functions"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/stdlib"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// lenientOperators convert their operands, since JSON has no times, and writes 2.0 as 2.
var lenientOperators = []string{operators.Add, operators.Subtract, operators.Multiply, operators.Divide,
	operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals}

// declareLenientOperators keeps the standard overloads, on which type checks and costs depend.
func declareLenientOperators(e *cel.Env) (*cel.Env, error) {
	for _, f := range stdlib.Functions() {
		if !slices.Contains(lenientOperators, f.Name()) {
			continue
		}
		standard, err := f.Bindings()
		if err != nil {
			return nil, err
		}
		var options []cel.FunctionOpt
		for _, o := range f.OverloadDecls() {
			options = append(options, cel.Overload(o.ID(), o.ArgTypes(), o.ResultType()))
		}
		e, err = cel.Function(f.Name(), append(options, cel.SingletonBinaryBinding(lenient(f.Name(), standard[0])))...)(e)
		if err != nil {
			return nil, err
		}
	}
	return e, nil
}

func lenient(name string, standard *functions.Overload) functions.BinaryOp {
	apply := func(a, b ref.Val) (result ref.Val, fits bool) {
		if !a.Type().HasTrait(standard.OperandTrait) {
			return nil, false
		}
		result = standard.Binary(a, b)
		failure, failed := result.(*types.Err)
		return result, !failed || !strings.HasPrefix(failure.Error(), "no such overload")
	}
	return func(a, b ref.Val) ref.Val {
		result, fits := apply(a, b)
		if !fits {
			result, fits = apply(convertFor(b, a), convertFor(a, b))
		}
		if fits {
			return result
		}
		advice := ""
		if a.Type() == types.IntType && b.Type() == types.TimestampType || a.Type() == types.TimestampType && b.Type() == types.IntType {
			advice = "; timestamp(x) takes seconds, so write timestamp(x / 1000) for milliseconds"
		}
		return types.NewErr("no such overload: %s %s %s%s", typeName(a), strings.Trim(name, "_"), typeName(b), advice)
	}
}

func typeName(v ref.Val) string {
	return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(v.Type().TypeName(), "google.protobuf."), "_type"))
}

// convertFor returns a value in the type that fits the other operand.
func convertFor(other, v ref.Val) ref.Val {
	switch other.(type) {
	case types.Int, types.Uint, types.Double:
		if v.Type() == types.IntType || v.Type() == types.UintType {
			return v.ConvertToType(types.DoubleType)
		}
	case types.Timestamp, types.Duration:
		written, _ := v.(types.String)
		for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", time.DateTime, time.DateOnly} {
			if t, err := time.Parse(layout, string(written)); err == nil {
				return types.Timestamp{Time: t}
			}
		}
	}
	return v
}
