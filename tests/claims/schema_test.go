//go:build integration

package claims

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// nullable has the lists of responses that may be null, and the meaning of null there. They are
// those of Kafka 4.3 (L1) in the APIs that are served. Clients do not expect null in any other
// list.
var nullable = map[string]string{
	"FetchResponseTopicPartition.AbortedTransactions": "the isolation level is read_uncommitted",
	"FetchResponseTopicPartition.RecordBatches":       "there are no records to return",

	"StreamsGroupHeartbeatResponse.Status":                   "nothing has changed, or there is an error",
	"StreamsGroupHeartbeatResponse.ActiveTasks":              "they have not changed",
	"StreamsGroupHeartbeatResponse.StandbyTasks":             "they have not changed",
	"StreamsGroupHeartbeatResponse.WarmupTasks":              "they have not changed",
	"StreamsGroupHeartbeatResponse.PartitionsByUserEndpoint": "they have not changed",
}

// checkSchema fails the test if a response has null for a list that must not be null, or if
// encoding it again gives other bytes.
//
// kmsg decodes null as a nil list. To tell null from an empty list, checkSchema replaces each nil
// list by an empty one. If the encoding changes, the list was null.
func checkSchema(t *testing.T, resp kmsg.Response, body []byte) {
	t.Helper()
	if again := resp.AppendTo(nil); !bytes.Equal(again, body) {
		t.Errorf("%T in version %d differs after decoding and encoding:\n%x\n%x", resp, resp.GetVersion(), body, again)
		return
	}
	eachList(reflect.ValueOf(resp).Elem(), func(where string, list reflect.Value) {
		if list.Len() > 0 || nullable[where] != "" {
			return
		}
		was := reflect.New(list.Type()).Elem()
		was.Set(list)
		list.Set(reflect.MakeSlice(list.Type(), 0, 0))
		empty := resp.AppendTo(nil)
		if list.Set(was); !bytes.Equal(empty, body) {
			t.Errorf("%T in version %d: %s is null", resp, resp.GetVersion(), where)
		}
	})
}

// eachList calls each with every list in a value, and with the list's place as "Type.Field".
func eachList(v reflect.Value, each func(where string, list reflect.Value)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			eachList(v.Elem(), each)
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range min(v.Len(), 50) { // enough, since elements are similar
				eachList(v.Index(i), each)
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			if !f.IsExported() || f.Name == "UnknownTags" {
				continue
			}
			if f.Type.Kind() == reflect.Slice {
				each(v.Type().Name()+"."+f.Name, v.Field(i))
			}
			eachList(v.Field(i), each)
		}
	}
}

// errorCodes returns all error codes in a response.
func errorCodes(v reflect.Value) (all []int16) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			all = errorCodes(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			all = append(all, errorCodes(v.Index(i))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name == "ErrorCode" {
				all = append(all, int16(v.Field(i).Int()))
			} else if v.Type().Field(i).IsExported() {
				all = append(all, errorCodes(v.Field(i))...)
			}
		}
	}
	return all
}

// TestSchemaCheckFindsNullList checks that the method of checkSchema finds a null list (L1).
func TestSchemaCheckFindsNullList(t *testing.T) {
	resp := kmsg.NewPtrCreateTopicsResponse()
	resp.SetVersion(7)
	resp.Topics = append(resp.Topics, kmsg.NewCreateTopicsResponseTopic())
	found := false
	body := resp.AppendTo(nil)
	eachList(reflect.ValueOf(resp).Elem(), func(where string, list reflect.Value) {
		if list.Len() == 0 {
			list.Set(reflect.MakeSlice(list.Type(), 0, 0))
			found = found || where == "CreateTopicsResponseTopic.Configs" && !bytes.Equal(resp.AppendTo(nil), body)
		}
	})
	if !found {
		t.Error("the null list in CreateTopicsResponse was not found")
	}
}
