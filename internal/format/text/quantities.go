package text

import (
	"math/big"
	"strings"
)

// ParseBytes returns the bytes of a size such as "1 GiB" or "500MB". A MB has 1,000,000.
func ParseBytes(typed string) (bytes int64, ok bool) {
	return parseQuantity(typed, func(unit string) int64 {
		return map[string]int64{"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30,
			"tib": 1 << 40}[unit]
	})
}

// quantityMax is the length of the longest text that is taken for a quantity.
const quantityMax = 64

// parseQuantity sums up numbers with units. factorOf returns 0 for an unknown unit.
func parseQuantity(typed string, factorOf func(unit string) int64) (int64, bool) {
	rest, sum := strings.ToLower(strings.TrimSpace(typed)), new(big.Rat)
	if rest == "" || len(rest) > quantityMax {
		return 0, false
	}
	cutLeading := func(set string) string {
		after := strings.TrimLeft(rest, set)
		leading := rest[:len(rest)-len(after)]
		rest = strings.TrimSpace(after)
		return leading
	}
	for rest != "" {
		number, ok := new(big.Rat).SetString(cutLeading("0123456789."))
		factor := factorOf(cutLeading("abcdefghijklmnopqrstuvwxyz"))
		if !ok || factor == 0 {
			return 0, false
		}
		sum.Add(sum, number.Mul(number, big.NewRat(factor, 1)))
	}
	whole := new(big.Int).Quo(sum.Num(), sum.Denom())
	return whole.Int64(), whole.IsInt64()
}
