package node

import (
	"strings"
	"testing"
)

func TestLinesWithoutTheirEqualsSignShowNoSecret(t *testing.T) {
	for _, line := range []string{"ssl.key.passwordSekr3t", "ssl.keystore.password-Sekr3t", "cluster.secretSekr3t==x",
		"listener.name.a.ssl.key.passwordSekr3t", "plugin.passwordSekr3t"} {
		all, err := readProperties([]byte(line))
		shown := ""
		if err != nil {
			shown = err.Error()
		} else {
			shown = all[0].finding(newReferences(nil)).Setting
		}
		if strings.Contains(shown, "Sekr3t") || !strings.Contains(shown, "line 1") {
			t.Errorf("%s is shown as %s", line, shown)
		}
	}
}
