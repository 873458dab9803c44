package chaos

import (
	"encoding/xml"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// report is the output of --json.
type report struct {
	// Verdict is ok, failed if there is a finding, or error.
	Verdict string `json:"verdict"`
	Error   string `json:"error,omitempty"`
	// Input counts the records, and Results the results of a run without faults.
	Input   int        `json:"input"`
	Results int        `json:"results"`
	Faults  []*verdict `json:"faults"`
}

func (r *report) count(is func(*verdict) bool) (count int) {
	for _, v := range r.Faults {
		if is(v) {
			count++
		}
	}
	return count
}

func (r *report) findings() int { return r.count((*verdict).isFinding) }

func (r *report) unreached() int {
	return r.count(func(v *verdict) bool { return v.Verdict == notReached })
}

// conclude sets the verdict on the whole test, which has ended with err.
func (r *report) conclude(err error) {
	r.Faults = append([]*verdict{}, r.Faults...) // JSON has a list, even if it is empty
	switch {
	case err != nil:
		r.Verdict = "error"
		r.Error = text.EscapeExcept(err.Error(), "\n")
	case r.findings() > 0:
		r.Verdict = failed
	default:
		r.Verdict = passed
	}
}

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Seconds float64       `xml:"time,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"`
	Skipped *junitProblem `xml:"skipped"`
}

type junitProblem struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// writeJUnit writes a test case for each fault, and one for an error. An empty path is no file.
func (r *report) writeJUnit(path string) error {
	if path == "" {
		return nil
	}
	const name = "troupe chaos"
	suite := junitSuite{Name: name, Failures: r.findings(), Skipped: r.unreached()}
	for _, v := range r.Faults {
		c := junitCase{Class: name, Name: string(v.Fault), Seconds: v.Seconds}
		problem := &junitProblem{strings.Join(v.summary(), "; "),
			strings.Join(slices.Concat(v.summary(), v.details()), "\n")}
		if v.isFinding() {
			c.Failure = problem
		} else if v.Verdict == notReached {
			c.Skipped = problem
		}
		suite.Cases = append(suite.Cases, c)
	}
	if r.Error != "" {
		first, _, _ := strings.Cut(r.Error, "\n")
		suite.Errors = 1
		suite.Cases = append(suite.Cases, junitCase{Class: name, Name: "test", Error: &junitProblem{first, r.Error}})
	}
	suite.Tests = len(suite.Cases)
	content, err := xml.MarshalIndent(suite, "", "  ")
	if err == nil {
		err = os.WriteFile(path, slices.Concat([]byte(xml.Header), content, []byte("\n")), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write the JUnit report: %w", err)
	}
	return nil
}
