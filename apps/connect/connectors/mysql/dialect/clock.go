package dialect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// clock relates the session's times to instants.
type clock struct {
	// hasInstants is set if the session is in UTC, and db.timezone does not apply to a TIMESTAMP.
	hasInstants bool
	// isDateTimeLocal is set if a DATETIME is assumed to follow the session's clock.
	isDateTimeLocal bool
	// isInOtherZone is set if the session's clock is not in db.timezone.
	isInOtherZone bool
}

// chooseZone prefers a session in UTC, where no hour occurs twice. With the server's zone it does
// so only if the values stay the same.
func (db *database) chooseZone(ctx context.Context, c connect.Config, server *mysql.Server) error {
	if db.keepsServerZone {
		db.isDateTimeLocal = !c.Has("db.timezone")
		if zone := db.forcedZone(server); zone != "" {
			if _, err := db.conn.Exec(ctx, "SET time_zone = ?", zone); err != nil {
				return err
			}
		}
		calendar, _ := jdbc.NewCalendar(c) // the source reports an unknown zone
		isSame, err := db.isInZone(ctx, cmp.Or(calendar.Zone, time.UTC))
		db.isInOtherZone = !isSame
		if !isSame || calendar.Zone == nil || mayDependOnZone(c) {
			return err
		}
	}
	db.hasInstants = true
	return db.conn.ExecAll(ctx, "SET time_zone = '+00:00'")
}

// forcedZone returns the zone that the URL sets for the session, or "". serverTimezone alone has no
// effect, since Java's connectors pass db.timezone with every value.
func (o *options) forcedZone(server *mysql.Server) string {
	if !isOn(server, "forceConnectionTimeZoneToSession", o.isMariaDBDriver && server.Property("timezone") != "") {
		return ""
	}
	zone := server.TimeZone().Text
	switch strings.ToUpper(zone) {
	case "SERVER", "DISABLE", "DISABLED":
		return ""
	case "", "LOCAL", "AUTO", "UTC", "GMT", "Z":
		return "+00:00"
	}
	offset := strings.TrimPrefix(strings.TrimPrefix(zone, "GMT"), "UTC")
	if offset != zone && !strings.Contains(offset, ":") {
		offset += ":00"
	}
	return offset
}

// mayDependOnZone reports whether a statement can have the user's SQL, or mix types of timestamps.
func mayDependOnZone(c connect.Config) bool {
	return c.Text("query")+c.Text("query.masked")+c.Text("query.suffix") != "" ||
		slices.ContainsFunc(c.List("table.types"), func(name string) bool { return strings.EqualFold(name, "VIEW") }) ||
		len(c.List("timestamp.column.name")) > 1 || strings.Contains(c.Text("timestamp.columns.mapping"), "|")
}

// isInZone compares the session's clock with a zone in each season.
func (db *database) isInZone(ctx context.Context, zone *time.Location) (bool, error) {
	for months := 0; months < 12; months += 3 {
		at := time.Now().In(zone).AddDate(0, -months, 0)
		row, err := db.conn.QueryRow(ctx, "SELECT FROM_UNIXTIME(?)", at.Unix())
		if err != nil || row.Text(0) != at.Format(time.DateTime) {
			return false, err
		}
	}
	return true, nil
}

func (db *database) now(ctx context.Context) (time.Time, error) {
	row, err := db.conn.QueryRow(ctx, "SELECT NOW(6), TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(6), NOW(6))")
	if err != nil {
		return time.Time{}, err
	}
	return time.ParseInLocation(time.DateTime, row.Text(0), time.FixedZone("", int(row.Int(1))))
}

// ZoneOffset implements [polling.SessionClock]. It returns 0 outside the range of a TIMESTAMP.
func (db *database) ZoneOffset(ctx context.Context, at time.Time) (time.Duration, error) {
	row, err := db.conn.QueryRow(ctx, "SELECT TIMESTAMPDIFF(SECOND, '1970-01-01', FROM_UNIXTIME(?)) - ?",
		at.Unix(), at.Unix())
	return time.Duration(row.Int(0)) * time.Second, err
}

// needsWallOrder reports whether a TIMESTAMP has a bound within a day of the end of daylight
// saving. The server sorts that type by instants, whereas offsets have the session's local times.
func (db *database) needsWallOrder(ctx context.Context, s polling.Selection) (bool, error) {
	isInstant := func(c mysql.Column) bool {
		return c.Type == protocol.MYSQL_TYPE_TIMESTAMP && slices.Contains(s.Order.Times, c.Name)
	}
	if db.hasInstants || !slices.ContainsFunc(db.described, isInstant) {
		return false, nil
	}
	for _, value := range slices.Concat(s.Above, s.AtLeast, s.Equal, s.Below) {
		at, isTime := value.(time.Time)
		if !isTime || at.Year() <= 1970 {
			continue
		}
		before, err := db.ZoneOffset(ctx, at.Add(-jdbc.Day))
		if err != nil {
			return false, err
		}
		if after, err := db.ZoneOffset(ctx, at.Add(jdbc.Day)); err != nil || after < before {
			return true, err
		}
	}
	return false, nil
}
