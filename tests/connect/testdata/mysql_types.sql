CREATE TABLE types_SUFFIX (
  id serial PRIMARY KEY, i8 tinyint, u8 tinyint unsigned, i16 smallint, u16 smallint unsigned, i24 mediumint,
  u24 mediumint unsigned, i32 integer, u32 int(10) unsigned zerofill, i64 bigint(20), u64 bigint unsigned,
  flag boolean, one tinyint(1), bit1 bit, bit12 bit(12), bit64 bit(64),
  f float, fixed float(7, 2), wide float(30), d double, r real, money decimal(12, 4), whole numeric, huge decimal(65, 30),
  c char(5), v varchar(20), latin varchar(10) CHARSET latin1, nation nvarchar(10), cased varchar(5) COLLATE utf8mb4_bin,
  t1 tinytext, t2 text, t3 mediumtext, t4 longtext,
  b binary(4), vb varbinary(8), b1 tinyblob, b2 blob, b3 mediumblob, b4 longblob,
  e enum('s', 'm', 'x l'), s set('a', 'b', 'c'), j json,
  y year, day date, clock time, clock3 time(3), clock6 time(6), at datetime, at3 datetime(3), at6 datetime(6),
  stamp timestamp NULL, stamp3 timestamp(3) NULL, stamp6 timestamp(6) NULL,
  p point, g geometry, path linestring, twice int AS (i8 * 2) STORED);
CREATE TABLE defaults_SUFFIX (
  id int NOT NULL DEFAULT 0 PRIMARY KEY, i8 tinyint DEFAULT -1, u32 int unsigned NOT NULL DEFAULT '7',
  u64 bigint unsigned DEFAULT 9, flag bool DEFAULT false, bit1 bit DEFAULT b'1', bit12 bit(12) DEFAULT b'101',
  f float DEFAULT 1.5, d double NOT NULL DEFAULT 0, money decimal(8, 2) DEFAULT 1.5,
  c char(3) DEFAULT 'a', v varchar(9) NOT NULL DEFAULT '', nothing varchar(9) DEFAULT NULL, vb varbinary(4) DEFAULT 'ab',
  e enum('s', 'm') NOT NULL DEFAULT 'm', s set('a', 'b') DEFAULT 'a,b', y year DEFAULT 2020,
  day date DEFAULT '2020-02-29', clock time DEFAULT '01:02:03', at datetime DEFAULT '2020-01-02 03:04:05',
  at6 datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), stamp timestamp NOT NULL DEFAULT '2020-01-02 03:04:05',
  stamp3 timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3), zero datetime NOT NULL DEFAULT '0000-00-00 00:00:00',
  noday date DEFAULT '0000-00-00', computed int DEFAULT (1 + 2));

INSERT INTO types_SUFFIX VALUES (
  1, -128, 255, -32768, 65535, -8388608, 16777215, -2147483648, 4294967295, -9223372036854775808, 9223372036854775807,
  true, 1, 1, b'101000000011', 0x8000000000000001,
  1.1, 12345.25, 0.1, 1.5e300, 2.5, -12345678.1234, 42, 12345678901234567890.000000000000000000000000000001,
  'ab ', 'żółw 🐢 ', 'café', 'naïve', 'Aa', 'tiny', 'text', 'medium', '',
  0x0100, 0x00ff, 0x01, 0xfbff, '', 0x04,
  'x l', 'a,c', '{"a": [1, 2.5, null, true], "b": "é"}',
  2155, '1900-01-01', '23:59:59', '01:02:03.400', '00:00:00.000001',
  '9999-12-31 23:59:59', '1969-12-31 23:59:59.999', '2024-02-29 12:00:00.123456',
  '2038-01-19 03:14:07', '2024-01-01 00:00:00.100', '2024-01-01 00:00:00',
  ST_GeomFromText('POINT(1 2)'), ST_GeomFromText('POLYGON((0 0, 1 0, 1 1, 0 0))', 3857),
  ST_GeomFromText('LINESTRING(0 0, 1 1)'), DEFAULT);
INSERT INTO types_SUFFIX (id) VALUES (2);
INSERT INTO defaults_SUFFIX (id) VALUES (1);
INSERT INTO defaults_SUFFIX (id, i8, money, c, day) VALUES (2, NULL, NULL, NULL, NULL);
