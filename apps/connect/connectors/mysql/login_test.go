package mysql

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const okPacket = "\x00\x00\x00\x02\x00\x00\x00"

// connectToMock logs in to a server without TLS that accepts one connection, sends a reply to each
// packet, and then stays silent. It returns the client's packets.
func connectToMock(t *testing.T, parameters string, replies ...string) (packets []string, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	done := make(chan []string)
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			close(done)
			return
		}
		defer conn.Close()
		done <- converse(conn, replies)
	}()
	s := &Server{Timeout: time.Minute}
	if err := s.SetURL(Value{"url", "mysql://u:secret@" + listener.Addr().String() + "?" + parameters}); err != nil {
		t.Fatal(err)
	}
	c, err := s.Connect(t.Context())
	c.Close()
	return <-done, err
}

func converse(conn net.Conn, replies []string) (packets []string) {
	const greeting = "\x0a8.0.40\x00\x01\x00\x00\x0012345678\x00\xff\xf7\xff\x02\x00\x08\x00\x15" +
		"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00123456789012\x00caching_sha2_password\x00"
	replies = append([]string{greeting}, replies...)
	for header := []byte{0, 0, 0, 255}; ; {
		if n := len(packets); n < len(replies) {
			_, _ = conn.Write(append([]byte{byte(len(replies[n])), 0, 0, header[3] + 1}, replies[n]...))
		}
		if _, err := io.ReadFull(conn, header); err != nil {
			return packets
		}
		body := make([]byte, binary.LittleEndian.Uint16(header))
		_, _ = io.ReadFull(conn, body)
		packets = append(packets, string(body))
	}
}

func TestServerGetsNeitherFilesNorClearPasswords(t *testing.T) {
	for name, c := range map[string]struct {
		parameters, want string
		replies          []string
		packets          int
	}{
		"file":      {"allowLoadLocalInfile=true", "alform", []string{okPacket, "\xfblogin_test.go"}, 2},
		"clear":     {"", "only sent with TLS", []string{"\xfemysql_clear_password\x00"}, 1},
		"key":       {"allowPublicKeyRetrieval=false", "needs TLS", []string{"\x01\x04", "\x01-----BEGIN PUBLIC"}, 2},
		"downgrade": {"sslMode=required", "offers no TLS", nil, 0},
		"plugin":    {"", "identify the user", []string{"\xfedialog\x00"}, 1},
		"short":     {"", "malformed", []string{okPacket, "\xff"}, 2},
	} {
		packets, err := connectToMock(t, c.parameters, c.replies...)
		if err == nil || !strings.Contains(err.Error(), c.want) || len(packets) != c.packets {
			t.Errorf("%s: %v after %q", name, err, packets)
		}
		if len(packets) > 0 && uint32(packets[0][0])&protocol.CLIENT_LOCAL_FILES != 0 {
			t.Errorf("%s: local files are offered", name)
		}
	}
}

func TestSilentServerIsUnavailable(t *testing.T) {
	if _, err := connectToMock(t, "connectTimeout=1000", okPacket); !connect.IsUnavailable(err) {
		t.Fatal(err)
	}
}
