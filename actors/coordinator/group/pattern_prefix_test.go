package group

import "testing"

func TestPatternVisitsOnlyTopicsWithItsPrefix(t *testing.T) {
	for text, want := range map[string]string{`orders\..*`: "orders.", "orders?": "order", "(orders-.*)": "orders-",
		"orders|other": "o", "orders|pay": "", "(?i)orders": "", ".*-log": "", "(": ""} {
		if got := literalPrefix(text); got != want {
			t.Errorf("the prefix of %s is %q, want %q", text, got, want)
		}
	}
}
