package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestAnUnevenPlanNamesTheNodesWithoutRoom(t *testing.T) {
	var out strings.Builder
	err := drawBalancePlan(&out, &admin.BalancePlan{Full: []int32{4}}, false)
	if err != nil || !strings.Contains(out.String(), "node 4 gets no replicas") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
