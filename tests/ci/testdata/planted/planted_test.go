package planted

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/long"
)

func TestSound(t *testing.T) {}

// TestPlanted has the faults that PLANTED names, and in the second try those of PLANTED1.
func TestPlanted(t *testing.T) {
	t.Run("round", func(t *testing.T) {
		for fault := range strings.FieldsSeq(os.Getenv("PLANTED" + os.Getenv("TROUPE_ALONE"))) {
			switch fault {
			case "late":
				long.Within(t, "the failover", 2*time.Second, time.Second)
			case "loss":
				t.Error("a record is lost")
			case "exit":
				t.Log("the last words")
				os.Exit(3)
			case "skip":
				t.Skip("a tool is missing")
			case "long":
				long.Skip(t)
			}
		}
	})
}
