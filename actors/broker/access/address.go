package access

import (
	"net/netip"
	"strings"
)

// NormalAddress returns an IP address in the form that rules and limits compare: an IPv4 address is
// not mapped to IPv6, and there is no zone.
func NormalAddress(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// RemoteAddress returns the normal address in IP:PORT; the zero address if the text is invalid.
func RemoteAddress(remote string) netip.Addr {
	from, _ := netip.ParseAddrPort(remote)
	return NormalAddress(from.Addr())
}

// ParseHost returns the normal addresses that the host of a rule names: one address, or a subnet
// such as 192.0.2.0/24 (KIP-1276). The result is invalid for any other text, "*" included. Hosts
// are compared by value, because Kafka writes IPv6 addresses without "::".
func ParseHost(host string) netip.Prefix {
	if !strings.Contains(host, "/") {
		a, _ := netip.ParseAddr(host)
		a = NormalAddress(a)
		return netip.PrefixFrom(a, a.BitLen())
	}
	const mappedBits = 96
	subnet, _ := netip.ParsePrefix(host)
	if subnet.Addr().Is4In6() && subnet.Bits() >= mappedBits {
		subnet = netip.PrefixFrom(subnet.Addr().Unmap(), subnet.Bits()-mappedBits)
	}
	return subnet.Masked()
}
