-- A bicycle rental with the difficulties of MySQL's Sakila sample: unsigned and composite keys, foreign keys that cascade or form a cycle,
-- a table that triggers fill, NULL in columns with defaults, and MySQL's own types. The database has the sample's name.
CREATE DATABASE sakila;
USE sakila;
SET foreign_key_checks = 0;

CREATE TABLE station (
  id tinyint unsigned AUTO_INCREMENT PRIMARY KEY,
  name char(20) NOT NULL,
  keeper smallint unsigned NOT NULL UNIQUE,
  place geometry SRID 0 NOT NULL,
  SPATIAL KEY (place),
  FOREIGN KEY (keeper) REFERENCES `user` (id) ON UPDATE CASCADE
);
CREATE TABLE `user` (
  id smallint unsigned AUTO_INCREMENT PRIMARY KEY,
  login varchar(40) CHARSET utf8mb3 BINARY,
  home tinyint unsigned NOT NULL,
  photo blob,
  enabled boolean NOT NULL DEFAULT TRUE,
  changed timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,
  FOREIGN KEY (home) REFERENCES station (id) ON UPDATE CASCADE
);
CREATE TABLE bike (
  id mediumint unsigned AUTO_INCREMENT PRIMARY KEY,
  about text,
  built year,
  price decimal(4,2) NOT NULL DEFAULT 2.50,
  size enum('S', 'M', 'X-L') DEFAULT 'M',
  extras set('Bell', 'Child Seat', 'Lock'),
  changed timestamp DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP
);
CREATE TABLE bike_search (id int PRIMARY KEY, about text, FULLTEXT KEY (about));
CREATE TRIGGER added AFTER INSERT ON bike FOR EACH ROW REPLACE INTO bike_search (id, about) VALUES (NEW.id, NEW.about);
CREATE TRIGGER removed AFTER DELETE ON bike FOR EACH ROW DELETE FROM bike_search WHERE id = OLD.id;
CREATE TABLE ride (
  rider smallint unsigned,
  number int,
  bike mediumint unsigned,
  returned datetime,
  PRIMARY KEY (rider, number),
  FOREIGN KEY (rider) REFERENCES `user` (id) ON UPDATE CASCADE,
  FOREIGN KEY (bike) REFERENCES bike (id) ON DELETE SET NULL ON UPDATE CASCADE
);
CREATE VIEW numbers AS WITH RECURSIVE s (n) AS (SELECT 1 UNION SELECT n + 1 FROM s WHERE n < 900) SELECT n FROM s;

INSERT INTO station SELECT 125 + n, CONCAT('Kai ', n), 40000 + n, POINT(n / 7, -n) FROM numbers WHERE n <= 5;
INSERT INTO `user` SELECT 40000 + n, CONCAT('Zoë\\', n, ' '), 126 + n % 5, IF(n % 9, NULL, REPEAT(X'00FF27', 200 * n)), n % 2, FROM_UNIXTIME(n)
  FROM numbers WHERE n <= 60;
INSERT INTO bike SELECT n, REPEAT('it''s\ta 🚲\n', n % 4), 1901 + n, n / 4, ELT(n % 4, 'S', 'M', 'X-L'), n % 8, NULL FROM numbers WHERE n <= 200;
INSERT INTO ride SELECT 40001 + n % 50, n, 1 + n % 200, IF(n % 5, '2005-03-27 02:30' + INTERVAL n DAY, NULL) FROM numbers;
