package access

import "net/netip"

// NormalAddress returns an IP address in the form that rules and limits compare: an IPv4 address is
// not mapped to IPv6, and there is no zone.
func NormalAddress(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// RemoteAddress returns the normal address in IP:PORT; the zero address if the text is invalid.
func RemoteAddress(remote string) netip.Addr {
	from, _ := netip.ParseAddrPort(remote)
	return NormalAddress(from.Addr())
}
