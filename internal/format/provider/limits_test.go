package provider

import "testing"

func TestAProviderReadsOnlyWhatItsParametersAllow(t *testing.T) {
	settings := map[string]string{Property: "file,directory,env",
		"config.providers.file.param.allowed.paths":      "/etc/kafka, /run/secrets",
		"config.providers.directory.param.allowed.paths": "/run/secrets",
		"config.providers.env.param.allowlist.pattern":   "KAFKA_.*"}
	all := Source{ReadFile: func(string) ([]byte, error) { return []byte("a=b"), nil },
		Variable: func(string) (string, error) { return "b", nil }}
	for text, isAllowed := range map[string]bool{
		"${file:/run/secrets/one:a}":           true,
		"${file:/etc/kafka-other/one:a}":       false,
		"${file:/etc/kafka/../shadow:a}":       false,
		"${directory:/run/secrets:one}":        true,
		"${directory:/run/secrets:../private}": false,
		"${env:KAFKA_PASSWORD}":                true,
		"${env:MY_KAFKA_PASSWORD}":             false,
	} {
		if _, _, err := Expand(text, settings, all); (err == nil) != isAllowed {
			t.Errorf("%s: %v", text, err)
		}
	}
}
