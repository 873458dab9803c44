package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
)

func TestRoute(t *testing.T) {
	for _, c := range []struct{ security, template, pods, want string }{
		{"PLAINTEXT", "", ",,", "{ false map[]}"},
		{"SASL_SSL", "optional", ",,optional", "{ false map[]}"},
		{"SASL_SSL", "required", "optional,optional,required", "{9093 true map[]}"},
		{"SASL_SSL", "optional", "required,optional,optional", "{9093 true map[]}"},
		{"SASL_SSL", "required", ",,", "{9092 true map[]}"},
		{"SASL_SSL", "required", " down,,required", "{9092 true map[t-2:t-1]}"},
		{"SSL", "required", ",required down,required", "{9092 false map[t-2:t-0]}"},
		{"SSL", "", "required,required,required", "{9093 true map[]}"},
		{"SSL", "", "required,required,", "{9092 false map[t-0:t-2 t-1:t-2]}"},
		{"PLAINTEXT", "", "required switched,required switched,", "{ false map[]}"},
	} {
		var pods []pod
		for i, words := range strings.Split(c.pods, ",") {
			private, state, _ := strings.Cut(words, " ")
			m := api.Metadata{Name: podName("t", int32(i)), Annotations: map[string]string{privateKey: private}}
			pods = append(pods, pod{Metadata: m, isReady: state != "down", hasOtherSecurity: state == "switched"})
		}
		template := api.Metadata{Annotations: map[string]string{securityKey: c.security, privateKey: c.template}}
		if got := fmt.Sprint(chooseRoute(template, pods)); got != c.want {
			t.Errorf("%+v: the route is %s", c, got)
		}
	}
}
