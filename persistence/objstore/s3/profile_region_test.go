package s3

import (
	"os"
	"testing"
)

func TestProfileRegion(t *testing.T) {
	dir := t.TempDir()
	variables := map[string]string{"HOME": dir, "AWS_CONFIG_FILE": dir + "/config"}
	const content = "[default]\nregion=eu-west-1\n[profile qa]\nregion=us-west-2\n[profile bare]\n"
	if err := os.WriteFile(dir+"/config", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	for profile, want := range map[string]string{"": "eu-west-1", "qa": "us-west-2", "bare": "eu-west-1"} {
		if got := ProfileRegion(profile, func(name string) string { return variables[name] }); got != want {
			t.Errorf("the profile %q has the region %q, want %q", profile, got, want)
		}
	}
}
