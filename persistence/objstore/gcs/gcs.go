// Package gcs is the client of a bucket in Google Cloud Storage, through its JSON API.
package gcs

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore/blob"
)

const (
	pageSize = 1000
	// listedFields leaves out most of the bytes of a listing.
	listedFields = "kind,nextPageToken,items(name,size,updated,generation,contentEncoding,metadata)"
)

// client implements blob.Client.
type client struct {
	*blob.Conn
	bucket string
	login  blob.Source
}

// resource describes an object in requests and responses.
type resource struct {
	Name       string            `json:"name"`
	Size       int64             `json:"size,string,omitzero"`
	Updated    time.Time         `json:"updated,omitzero"`
	Generation string            `json:"generation,omitzero"`
	Encoding   string            `json:"contentEncoding,omitzero"`
	Checksum   string            `json:"crc32c"`
	Metadata   map[string]string `json:"metadata,omitempty"`
}

func (r resource) object() blob.Object {
	return blob.Object{Name: r.Name, Size: r.Size, Modified: r.Updated, Version: r.Generation, Encoding: r.Encoding,
		Metadata: r.Metadata}
}

func (c *client) objects() string { return "/storage/v1/b/" + c.bucket + "/o" }

// call sends a request about an object, whose Path has only the query.
func (c *client) call(ctx context.Context, name string, q blob.Request, accept func(*http.Response) error) error {
	if name == "" || name == "." || name == ".." {
		return blob.Errorf(blob.Refused, "%q is not a valid name of an object", name)
	}
	q.Path = c.objects() + "/" + blob.Escape(name) + q.Path
	err := c.Do(ctx, q, accept)
	if !errors.Is(err, errNotFound) {
		return err
	}
	isListed, err := c.isListed(ctx, name)
	if !isListed {
		return cmp.Or(err, logview.ErrNoObject)
	}
	err = c.Do(ctx, q, accept) // the object may have been written meanwhile
	if errors.Is(err, errNotFound) {
		return c.Foreign(&http.Response{StatusCode: http.StatusNotFound})
	}
	return err
}

// isListed looks only at the first object of a listing, since a name sorts before all longer ones.
func (c *client) isListed(ctx context.Context, name string) (is bool, err error) {
	enough := errors.New("the first object decides")
	err = c.list(ctx, name, 1, func(o blob.Object) error {
		is = o.Name == name
		return enough
	})
	if errors.Is(err, enough) {
		return is, nil
	}
	return false, err
}

func (c *client) Put(ctx context.Context, name string, data []byte, o blob.PutOptions) error {
	sum := binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
	sent := resource{Name: name, Checksum: base64.StdEncoding.EncodeToString(sum), Metadata: o.Metadata,
		Encoding: o.Encoding}
	description, _ := json.Marshal(sent) // it has only strings
	boundary := rand.Text()
	const part = "--%s\r\nContent-Type: %s\r\n\r\n"
	head := fmt.Appendf(nil, part+"%s\r\n"+part, boundary, "application/json; charset=UTF-8", description,
		boundary, cmp.Or(o.ContentType, "application/octet-stream"))
	q := blob.Request{
		Method: http.MethodPost, Path: "/upload" + c.objects() + "?uploadType=multipart&name=" + blob.Escape(name),
		Header: http.Header{"Content-Type": {"multipart/related; boundary=" + boundary}},
		Body:   [][]byte{head, data, []byte("\r\n--" + boundary + "--\r\n")},
	}
	if o.IfAbsent {
		q.Path += "&ifGenerationMatch=0"
	}
	return c.Do(ctx, q, func(r *http.Response) error {
		var stored resource
		err := c.Decode(r, json.Unmarshal, &stored)
		if err == nil && (stored.Checksum != sent.Checksum || stored.Size != int64(len(data))) {
			return blob.Errorf(blob.Unavailable, "%s does not confirm the checksum of an upload", c.Endpoint())
		}
		return err
	})
}

func (c *client) Stat(ctx context.Context, name string) (o blob.Object, err error) {
	err = c.call(ctx, name, blob.Request{Method: http.MethodGet}, func(r *http.Response) error {
		var found resource
		err := c.Decode(r, json.Unmarshal, &found)
		if err == nil && found.Name != name {
			return c.Foreign(r)
		}
		o = found.object()
		return err
	})
	return o, err
}

func (c *client) Read(ctx context.Context, name, version string, parts [][]byte, position int64) error {
	q := blob.RangeRequest("?alt=media", parts, position)
	if q.Expected == 0 {
		return blob.ReadNothing(ctx, c, name, version, position)
	}
	if version != "" {
		q.Path += "&ifGenerationMatch=" + blob.Escape(version)
	}
	// Without this, the service unpacks an object that has this encoding, and ignores the range.
	q.Header.Set("Accept-Encoding", "gzip")
	return c.call(ctx, name, q, func(r *http.Response) error {
		generation, stored := r.Header.Get("X-Goog-Generation"), r.Header.Get("X-Goog-Stored-Content-Encoding")
		isPage := strings.HasPrefix(r.Header.Get("Content-Type"), "text/html")
		switch {
		case (isPage || r.StatusCode != http.StatusPartialContent) && generation+r.Header.Get("X-Goog-Hash") == "":
			return c.Foreign(r)
		case version != "" && generation != "" && generation != version:
			return blob.ErrChanged
		case stored != "" && (stored == "gzip") != (r.Header.Get("Content-Encoding") == "gzip"):
			return blob.Errorf(blob.Refused, "%s does not send an object as it is stored", c.Endpoint()).
				Advise("turn off compression in the proxy, and let it pass Accept-Encoding")
		}
		return c.Fill(r, parts, position)
	})
}

func (c *client) List(ctx context.Context, prefix string, each func(blob.Object) error) error {
	return c.list(ctx, prefix, pageSize, func(o blob.Object) error {
		if strings.HasSuffix(o.Name, "/") { // the console makes these for folders
			return nil
		}
		return each(o)
	})
}

func (c *client) list(ctx context.Context, prefix string, size int, each func(blob.Object) error) error {
	path := fmt.Sprintf("%s?prettyPrint=false&maxResults=%d&fields=%s&prefix=%s",
		c.objects(), size, blob.Escape(listedFields), blob.Escape(prefix))
	return c.Walk(func(marker string) (page blob.Page, err error) {
		q := blob.Request{Method: http.MethodGet, Path: path}
		if marker != "" {
			q.Path += "&pageToken=" + blob.Escape(marker)
		}
		err = c.Do(ctx, q, func(r *http.Response) error {
			var listing struct {
				Kind, NextPageToken string
				Items               []resource
			}
			err := c.Decode(r, json.Unmarshal, &listing)
			if err != nil || !strings.HasPrefix(listing.Kind, "storage#object") {
				return cmp.Or(err, c.Foreign(r))
			}
			page.Next = listing.NextPageToken
			for _, item := range listing.Items {
				page.Objects = append(page.Objects, item.object())
			}
			return nil
		})
		return page, err
	}, each)
}

func (c *client) Delete(ctx context.Context, name string) error {
	err := c.call(ctx, name, blob.Request{Method: http.MethodDelete}, func(r *http.Response) error {
		if r.StatusCode == http.StatusNoContent {
			return nil
		}
		// Emulators send 200, as the page of a proxy does.
		isListed, err := c.isListed(ctx, name)
		if isListed {
			return c.Foreign(r)
		}
		return err
	})
	if errors.Is(err, logview.ErrNoObject) {
		return nil
	}
	return err
}
