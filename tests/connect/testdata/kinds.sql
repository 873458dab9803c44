-- A table with a column of each type. Every update adds one to rev, so a topic shows a lost or repeated change.
CREATE EXTENSION hstore;
CREATE TYPE size AS ENUM ('small', 'large');
CREATE SEQUENCE ids;
CREATE TABLE kinds (
  id integer PRIMARY KEY, rev integer NOT NULL, flag boolean, tiny smallint, huge bigint, single real, twice double precision,
  price numeric(10, 2), exact numeric, cash money, code char(4), name varchar(20) NOT NULL DEFAULT 'nobody', story text, image bytea,
  day date, clock time, zoned_clock timetz, moment timestamp, coarse timestamp(3), instant timestamptz, span interval,
  token uuid, loose json, strict jsonb, size size, host inet, flags bit(10), place point, stretch int4range, tags hstore,
  numbers integer[], words text[]
);
-- A long story is stored outside its row, and an update that leaves it alone does not send it.
ALTER TABLE kinds ALTER story SET STORAGE EXTERNAL;

CREATE FUNCTION kind(id integer, rev integer, n integer) RETURNS kinds LANGUAGE sql AS $$
  SELECT id, rev, n % 2 = 0, (n % 65536 - 32768)::smallint, 9223372036854775807 - n,
    CASE n % 7 WHEN 0 THEN 'NaN' ELSE n / 3.0 END::real, CASE n % 7 WHEN 1 THEN '-Infinity' ELSE n / 7.0::float8 END,
    CASE n % 7 WHEN 2 THEN 'NaN' ELSE n / -100.0 END::numeric(10, 2), CASE n % 7 WHEN 3 THEN 1e30 ELSE n / 13.0 END, (n / 100.0)::money,
    (n % 100)::char(4), ('größe ' || n)::varchar(20), CASE n % 50 WHEN 0 THEN repeat(md5(n::text), 100) ELSE E'a\t"b"\n\\' || n END,
    CASE WHEN n % 5 > 0 THEN decode(md5(n::text), 'hex') END,
    date '1969-12-01' + n % 40000, CASE n % 7 WHEN 4 THEN '24:00:00' ELSE time '00:00' + n * interval '1.000001 s' END,
    (timetz '12:00+02' + n * interval '1.5 s'), CASE n % 7 WHEN 5 THEN 'infinity' ELSE timestamp '1969-12-31' + n * interval '1.000001 s' END,
    (timestamp '1969-12-31' + n * interval '1.001 s')::timestamp(3),
    CASE n % 7 WHEN 6 THEN '-infinity' ELSE timestamptz '2024-02-29 12:00+02' + n * interval '1.000001 s' END,
    make_interval(months => n % 30, days => n % 40, secs => n / 10.0), md5(n::text)::uuid, ('{"n":  ' || n || '}')::json,
    jsonb_build_object('n', n, 'a', ARRAY[NULL]), (ARRAY['small', 'large', NULL])[n % 3 + 1]::size, inet '192.0.2.0/24' + n % 256,
    n::bit(10), point(n / 2.0, -n), int4range(n, n + n % 3), hstore(ARRAY['n', n::text, 'none', NULL]), ARRAY[n, NULL], ARRAY['x ' || n, '']
$$;
