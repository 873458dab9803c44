//go:build integration

package objects

import (
	"os/exec"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

func TestEmptyRowsOfCSVComeBack(t *testing.T) {
	b := newBench(t)
	b.run(jsonRecords(`{"a":null}`, `{"a":""}`, `{"a":" "}`, `{"a":null}`,
		`{"a":null}`, `{"a":null,"b":null}`, `{"a":null,"b":""}`, `{"a":null,"b":null}`), "format.class=csv", "flush.size=4")
	python := exec.Command(servers.Python(t), "-c", `
import glob, pyarrow.csv
print([pyarrow.csv.read_csv(name).to_pydict() for name in sorted(glob.glob("topics/*/*/*"))], end="")`)
	python.Dir = b.dir
	out, err := python.CombinedOutput()
	equal(t, string(out), `[{'a': ['', '', ' ', '']}, {'a': [None, None, None, None], 'b': [None, None, None, None]}]`)
	must(t, err)
	equal(t, b.poll("topic=t", "file.settle.ms=0"),
		`[{"a":""} {"a":""} {"a":" "} {"a":""} {"a":"","b":""} {"a":"","b":""} {"a":"","b":""} {"a":"","b":""}]`)
}

func TestOnlyRowsOfValuesEndInASeparator(t *testing.T) {
	b := newBench(t)
	b.save("a.csv", "id,n\n1,5,\n2,6,\n")
	equal(t, b.poll("topic=t"), `[{"id":"1","n":"5"} {"id":"2","n":"6"}]`)
}
