package protocol

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
)

// TopicID is a topic's ID in JSON. It is written as 16 numbers, which all releases read.
type TopicID [16]byte

// UnmarshalJSON also reads the UUID that commands print.
func (id *TopicID) UnmarshalJSON(data []byte) error {
	if data[0] != '"' {
		return json.Unmarshal(data, (*[16]byte)(id))
	}
	decoded, err := hex.DecodeString(strings.NewReplacer("-", "", `"`, "").Replace(string(data)))
	if err != nil || len(decoded) != len(id) {
		return fmt.Errorf("%s is no topic ID", data)
	}
	*id = TopicID(decoded)
	return nil
}
