package jsonschema

import (
	"bytes"
	"net/mail"
	"net/netip"
	"net/url"
	"time"
)

// formatCheck returns the check of a format; nil for one that is only an annotation.
func formatCheck(name string) func([]byte) bool {
	switch name {
	case "date-time":
		return func(s []byte) bool { return len(s) > 11 && isDate(s[:10]) && s[10]|0x20 == 't' && isTime(s[11:]) }
	case "date":
		return isDate
	case "time":
		return isTime
	case "uuid":
		return func(s []byte) bool { return hasLayout(s, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx") }
	case "email":
		return isEmail
	case "hostname":
		return isHostname
	case "ipv4", "ipv6":
		return func(s []byte) bool {
			address, err := netip.ParseAddr(string(s))
			return err == nil && address.Is4() == (name == "ipv4") && address.Zone() == ""
		}
	case "uri":
		return func(s []byte) bool {
			uri, err := url.Parse(string(s))
			return err == nil && uri.IsAbs()
		}
	}
	return nil
}

func isLetter(b byte) bool { return b|0x20-'a' < 26 }

// hasLayout reports whether a text fits a layout in which 9 is a digit and x a hexadecimal one.
func hasLayout(s []byte, layout string) bool {
	if len(s) != len(layout) {
		return false
	}
	for i, b := range s {
		switch want := layout[i]; {
		case isDigit(b) && (want == '9' || want == 'x'):
		case want == 'x' && b|0x20-'a' < 6:
		case want != 'x' && want == b:
		default:
			return false
		}
	}
	return true
}

func twoDigits(s []byte) int { return int(s[0]-'0')*10 + int(s[1]-'0') }

func isDate(s []byte) bool {
	if !hasLayout(s, "9999-99-99") {
		return false
	}
	year, month, day := twoDigits(s)*100+twoDigits(s[2:]), time.Month(twoDigits(s[5:])), twoDigits(s[8:])
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Month() == month
}

// isTime checks a time of RFC 3339, which has a zone and may be a leap second.
func isTime(s []byte) bool {
	if len(s) < 9 || !hasLayout(s[:8], "99:99:99") {
		return false
	}
	zone := s[8:]
	if len(zone) > 1 && zone[0] == '.' && isDigit(zone[1]) {
		zone = bytes.TrimLeft(zone[1:], "0123456789")
	}
	offset := 0
	switch {
	case len(zone) == 1 && zone[0]|0x20 == 'z':
	case (hasLayout(zone, "+99:99") || hasLayout(zone, "-99:99")) && twoDigits(zone[1:]) < 24 && twoDigits(zone[4:]) < 60:
		offset = twoDigits(zone[1:])*60 + twoDigits(zone[4:])
		if zone[0] == '-' {
			offset = -offset
		}
	default:
		return false
	}
	hour, minute, second := twoDigits(s), twoDigits(s[3:]), twoDigits(s[6:])
	return hour < 24 && minute < 60 && (second < 60 || second == 60 && (hour*60+minute+1-offset)%(24*60) == 0)
}

func isHostname(s []byte) bool {
	s = bytes.TrimSuffix(s, []byte("."))
	label := 0
	for i, b := range s {
		switch {
		case isLetter(b) || isDigit(b) || b == '-' && label > 0:
			label++
		case b == '.' && label > 0 && s[i-1] != '-':
			label = 0
		default:
			return false
		}
		if label > 63 {
			return false
		}
	}
	return label > 0 && len(s) <= 253 && s[len(s)-1] != '-'
}

func isEmail(s []byte) bool {
	local, host, found := bytes.Cut(s, []byte("@"))
	if !found || len(s) > 254 {
		return false
	}
	// Most addresses pass this check, which allocates nothing.
	if isHostname(local) && local[len(local)-1] != '.' && isHostname(host) {
		return true
	}
	address, err := mail.ParseAddress(string(s))
	return err == nil && address.Name == "" && !isSpace(s[0]) && !isSpace(s[len(s)-1]) && s[len(s)-1] != '>'
}
