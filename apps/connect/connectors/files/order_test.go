//go:build integration

package files

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

// Rotated files get new times and are packed at random, while the source runs or is stopped.
func TestRotationsWithChangedTimesKeepTheirOrder(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			f := follow(t, []string{"a.log", "a.log*"}[r.IntN(2)])
			way, isDated := []string{"rename", "copytruncate"}[r.IntN(2)], r.IntN(2) == 0
			var want []string
			write := func() {
				want = append(want, fmt.Sprint(r.Uint64()))
				f.append("a.log", want[len(want)-1]+"\n")
			}
			for rotations := range 6 {
				if rotations == 0 || r.IntN(4) > 0 {
					write()
				}
				if rotations == 0 || r.IntN(3) == 0 {
					f.expect(strings.Join(want, " "))
					want = nil
					if r.IntN(2) == 0 {
						f.stop()
					}
				}
				write()
				f.rotate(way)
				touched := fmt.Sprint("a.log.", 1+r.IntN(rotations+1))
				if isDated {
					f.rename("a.log.1", fmt.Sprint("a.log-2024010", 1+rotations))
					touched = strings.Replace(touched, "log.", "log-2024010", 1)
				}
				if _, err := os.Stat(f.path(touched)); err == nil {
					f.append(touched, "")
					if r.IntN(2) == 0 {
						f.pack(touched)
					}
				}
			}
			f.expect(strings.Join(want, " "))
		})
	}
}

func TestRotationsThatCountUp(t *testing.T) {
	for _, numbers := range [][]string{{"1", "2", "3"}, {"23", "00", "01"}} {
		f := follow(t, "a.log")
		f.append("a.log", "first\n")
		f.expect("first")
		f.stop()
		for _, n := range numbers {
			f.append("a.log", n+"\n")
			f.rename("a.log", "a.log."+n)
		}
		f.expect(strings.Join(numbers, " "))
	}
}

func TestABackupIsNoRotation(t *testing.T) {
	f := follow(t, "a.log")
	for day := range 3 {
		f.append("a.log", fmt.Sprintln(day))
		f.expect(fmt.Sprint(day))
		f.append(fmt.Sprint("a.log.2024011", day), f.text("a.log"))
		f.append("a.log", "last\n")
		f.rotate("rename")
		f.expect("last")
	}
}
