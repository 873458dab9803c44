package capture

import "strings"

// numericModifier returns the parts of a modifier. The scale has 11 bits and a sign.
func numericModifier(modifier int32) (precision, scale int) {
	return int(modifier-4) >> 16, (int(modifier-4)&0x7ff ^ 0x400) - 0x400
}

func (o *options) numericCodec(modifier int32) codec {
	if modifier < 0 {
		return o.DecimalCodec(0, false)
	}
	return o.FixedDecimalCodec(numericModifier(modifier))
}

// moneyCodec reads only the digits and the sign, since the rest depends on lc_monetary.
func (d *database) moneyCodec() codec {
	c := d.DecimalCodec(int(d.Int("money.fraction.digits")), true)
	decode := c.Decode
	c.Decode = func(text string) (any, bool) {
		digits := strings.Repeat("0", d.moneyScale) + strings.Map(func(r rune) rune {
			if r < '0' || r > '9' {
				return -1
			}
			return r
		}, text)
		point := len(digits) - d.moneyScale
		number := strings.TrimLeft(digits[:point], "0")
		if number == "" {
			number = "0"
		}
		if strings.ContainsAny(text, "-(") {
			number = "-" + number
		}
		return decode(strings.TrimSuffix(number+"."+digits[point:], "."))
	}
	return c
}
