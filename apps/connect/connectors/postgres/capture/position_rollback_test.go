package capture

import "testing"

func TestRelease030ReadsTheTablesWhoseDeletesAreStreamed(t *testing.T) {
	for _, onlyDeletes := range []bool{false, true} {
		stored := (&position{LSN: 7, OnlyDeletes: onlyDeletes}).fields(map[uint32]membership{1: 2})
		p, read, err := parsePosition(stored)
		if err != nil || p.OnlyDeletes != onlyDeletes || len(read) != 1 || (stored["snapshot"] == true) != onlyDeletes {
			t.Errorf("%v comes back as %+v with the tables %v: %v", stored, p, read, err)
		}
	}
}
