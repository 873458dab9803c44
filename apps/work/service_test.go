package work

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestStatusesAboutLoad(t *testing.T) {
	for code, want := range map[int][2]bool{429: {true, true}, 503: {true, true}, 403: {false, true},
		502: {false, true}, 504: {false, true}, 500: {}, 400: {}, 422: {}, 307: {}} {
		for i, header := range []http.Header{{}, {"Retry-After": {"7"}}} {
			err := errorOf(new(http.Request), &http.Response{StatusCode: code, Header: header}, nil, time.Now())
			busy, isBusy := errors.AsType[busyError](err)
			if isBusy != want[i] || (isBusy && busy.retryAfter != time.Duration(i)*7*time.Second) {
				t.Errorf("%d with %v: %#v", code, header, err)
			}
		}
	}
}

func TestOnlyAJobThatHasEndedIsRetriedAfterItsTimeout(t *testing.T) {
	for _, c := range []struct {
		timeout, want time.Duration
		canEnd        bool
	}{{time.Second, time.Second, true}, {time.Second, 61 * time.Second, false}, {time.Hour, 2 * time.Hour, false}} {
		limit, cause := timeLimit(c.timeout, c.canEnd)
		if isRetried := resultOf(cause, false, false) == resultFailed; limit != c.want || isRetried != c.canEnd {
			t.Errorf("%+v: %v, %v", c, limit, cause)
		}
	}
}

func TestLongJSONInAHeaderFitsNodesLimit(t *testing.T) {
	value := strings.Repeat(`{"a":"b","c":[1,2],"d":{"e":"f"}},`, 300) + " %&=+;#\xffü"
	var job Job
	job.Headers = []kgo.RecordHeader{{Key: "context", Value: []byte(value)}}
	sent := headerOf(job).Get("Job-Headers")
	query, err := url.ParseQuery(sent)
	if err != nil || query.Get("context") != value || len(sent) > 11_000 {
		t.Errorf("%d bytes are sent for %d: %v", len(sent), len(value), err)
	}
}

func TestLogRepeatsOnlyLinesAboutJobs(t *testing.T) {
	var lines bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&lines, nil)))
	var log Log
	for offset := range 3 {
		log.Log(kgo.LogLevelWarn, "no broker", "err", errors.New("refused"), "nodes", []int{1})
		log.Log(kgo.LogLevelError, "rejected", "offset", offset)
	}
	if got := lines.String(); strings.Count(got, "no broker") != 1 || strings.Count(got, "ERROR") != 3 {
		t.Error(got)
	}
}
