package sink

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errRoundedJSON = fmt.Errorf("%w, since json has doubles where longtext keeps all digits", dbsink.ErrRounded)

var (
	lossRepeatedName = &connect.Loss{Cause: "MySQL's json keeps only the last of two members with one name",
		Remedy: "give the column the type longtext"}
	lossLastDigit = &connect.Loss{Cause: "MySQL's json would change the last digit of a double",
		Remedy: "give the column the type longtext"}
)

// checkJSON refuses a number that MySQL would round. Its JSON has integers of 64 bits and doubles.
func (e *encoder) checkJSON(text []byte) error {
	for i, inString := 0, false; i < len(text); i++ {
		switch b := text[i]; {
		case b == '\\':
			i++
		case b == '"':
			inString = !inString
		case !inString && (b == '-' || ('0' <= b && b <= '9')):
			number := text[i : len(text)-len(bytes.TrimLeft(text[i:], "0123456789+-.eE"))]
			i += len(number) - 1
			if err := e.checkJSONNumber(number); err != nil {
				return err
			}
		}
	}
	if repeatsName(text) {
		e.Coerce(lossRepeatedName)
	}
	return nil
}

// repeatsName reports whether a JSON object has a name twice. The server keeps only the last value.
func repeatsName(text []byte) bool {
	type member struct {
		object int
		name   string
	}
	var quoted []byte
	seen, open := map[member]bool{}, make([]int, 1, 8)
	for i := 0; i < len(text); i++ {
		switch start := i; text[i] {
		case '{':
			open = append(open, i)
		case '}':
			open = open[:max(len(open)-1, 1)]
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			quoted = text[start:min(i+1, len(text))]
		case ':':
			m := member{open[len(open)-1], string(bytes.Trim(quoted, `"`))}
			if strings.Contains(m.name, `\`) {
				var name string
				_ = json.Unmarshal(quoted, &name) // the server refuses malformed JSON
				m.name = name
			}
			if seen[m] {
				return true
			}
			seen[m] = true
		}
	}
	return false
}

// checkJSONNumber makes no record bad for a double whose last bits MySQL's parser changes, since
// many computed doubles are such.
func (e *encoder) checkJSONNumber(number []byte) error {
	const exactDigitsMax, exactPowerMax, printedDigitsMax = 15, 22, 17
	digits, power := dbsink.SplitNumber(make([]byte, 0, 40), number)
	if len(digits) <= exactDigitsMax && max(power, -power) <= exactPowerMax {
		return nil
	}
	if n, isWhole := new(big.Int).SetString(string(number), 10); isWhole && (n.IsInt64() || n.IsUint64()) {
		return nil
	}
	if len(digits) > printedDigitsMax || dbsink.CheckFloat(number, 64) != nil {
		return errRoundedJSON
	}
	if exact, _ := strconv.ParseFloat(string(number), 64); e.changesDoubles && parseAsMySQL(number) != math.Abs(exact) {
		e.Coerce(lossLastDigit)
	}
	return nil
}

// parseAsMySQL returns the magnitude that an older server reads from a number in JSON, or NaN if
// that is unknown. It collects up to 17 digits in a double, and scales that by a power of ten.
func parseAsMySQL(number []byte) float64 {
	const exactMax, digitsMax, powerMax = 1<<53 - 1, 17, 308
	mantissa, exponent, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(string(number), "-")), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	power, _ := strconv.Atoi(exponent)
	n, err := strconv.ParseUint(whole, 10, 63)
	if err != nil || len(strings.TrimLeft(whole+fraction, "0")) > digitsMax {
		return math.NaN()
	}
	power -= len(fraction)
	for ; fraction != "" && n <= exactMax; fraction = fraction[1:] {
		n = 10*n + uint64(fraction[0]-'0')
	}
	f := float64(n)
	for _, digit := range fraction {
		f = float64(10*f) + float64(digit-'0') // the conversion forbids a fused operation
	}
	if max(power, -power) > powerMax {
		return math.NaN()
	}
	scale, _ := strconv.ParseFloat("1e"+strconv.Itoa(max(power, -power)), 64)
	if power < 0 {
		return f / scale
	}
	return f * scale
}
