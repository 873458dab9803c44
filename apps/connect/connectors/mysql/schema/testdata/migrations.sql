-- Statements in the styles of migration tools, one to a paragraph. Both servers accept each, unless
-- it begins with a comment that names one of them.
CREATE TABLE `flyway_schema_history` (
    `installed_rank` INT NOT NULL, `version` VARCHAR(50), `installed_on` TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP,
    `success` BOOL NOT NULL, CONSTRAINT `flyway_schema_history_pk` PRIMARY KEY (`installed_rank`)) ENGINE=InnoDB

CREATE INDEX `flyway_schema_history_s_idx` ON `shop`.`flyway_schema_history` (`success`)

CREATE TABLE shop.DATABASECHANGELOGLOCK (ID INT NOT NULL, `LOCKED` BIT(1) DEFAULT 0 NOT NULL, LOCKGRANTED datetime NULL,
  CONSTRAINT PK_DATABASECHANGELOGLOCK PRIMARY KEY (ID))

ALTER TABLE shop.DATABASECHANGELOGLOCK COMMENT = 'Liquibase''s lock'

CREATE TABLE `users` (`id` bigint NOT NULL AUTO_INCREMENT PRIMARY KEY, `email` varchar(255) DEFAULT '' NOT NULL,
  `admin` tinyint(1) DEFAULT FALSE, `score` float(24), `created_at` datetime(6) NOT NULL,
  UNIQUE INDEX `index_users_on_email` (`email`)) /*application='Shop'*/

ALTER TABLE `users` RENAME INDEX `index_users_on_email` TO `by_email`

ALTER TABLE `users` ADD COLUMN `age` integer UNSIGNED DEFAULT 0 NOT NULL CHECK (`age` >= 0)

ALTER TABLE `users` ALTER COLUMN `age` DROP DEFAULT

ALTER TABLE `users` ADD COLUMN `boss_id` bigint NULL , ADD CONSTRAINT `fk_boss` FOREIGN KEY (`boss_id`) REFERENCES `users`(`id`)

create table `jobs` (`id` bigint unsigned not null auto_increment primary key, `state` enum('new', 'done') not null default 'new',
  `total` double(8, 2) not null default '0', `at` timestamp null) default character set utf8mb4 collate 'utf8mb4_unicode_ci'

alter table `jobs` add unique `jobs_at_unique`(`at`), add fulltext key words (note), add note text after id;

-- CreateTable
CREATE TABLE `Post` (`id` VARCHAR(191) NOT NULL, `createdAt` DATETIME(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
    `published` BOOLEAN NOT NULL DEFAULT false, `price` DECIMAL(65, 30) NOT NULL DEFAULT 0.5, `meta` JSON NULL,
    PRIMARY KEY (`id`)) DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci

ALTER TABLE `Post` DROP PRIMARY KEY, DROP COLUMN `id`, ADD COLUMN `id` INTEGER NOT NULL AUTO_INCREMENT, ADD PRIMARY KEY (`id`)

create table item (id binary(16) not null, kind tinyint check (kind between 0 and 2), price float(53), period int,
  vector int, comment text, first int, 2fa bit, primary key (id)) engine=InnoDB

alter table item add constraint UK_5t8 unique (kind), drop column period, modify first bigint first, algorithm copy

CREATE TABLE `film` (
  `id` smallint(5) unsigned NOT NULL, `year` year(4) DEFAULT NULL, `raw` varbinary(4) DEFAULT _binary 'a\tb',
  `features` set('Trailers','Deleted Scenes') CHARACTER SET latin1 COLLATE latin1_bin DEFAULT NULL,
  `secret` int DEFAULT NULL /*!80023 INVISIBLE */, /*M!100100 `ours` int, */ /*!99999 `later` int, */
  PRIMARY KEY (`id`) USING BTREE
) ENGINE=InnoDB AUTO_INCREMENT=1001 DEFAULT CHARSET=utf8 ROW_FORMAT=DYNAMIC
/*!50100 PARTITION BY RANGE (`id`) (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20)) */

/*!40000 ALTER TABLE `film` DISABLE KEYS */

ALTER TABLE film ADD PARTITION (PARTITION p2 VALUES LESS THAN (30))

/* MariaDB */ ALTER TABLE film CONVERT PARTITION p2 TO TABLE old_film

ALTER TABLE film ADD note int REMOVE PARTITIONING

create /* gh-ost */ table `shop`.`_jobs_gho` like `shop`.`jobs`

alter /* gh-ost */ table `shop`.`_jobs_gho` add column tries int not null default 3 after id

rename /* gh-ost */ table `shop`.`jobs` to `shop`.`_jobs_del`, `shop`.`_jobs_gho` to `shop`.`jobs`

drop /* gh-ost */ table if exists `shop`.`_jobs_del`, `shop`.`_jobs_ghc`

CREATE TRIGGER `pt_osc_shop_jobs_del` AFTER DELETE ON `shop`.`jobs` FOR EACH ROW BEGIN DELETE IGNORE FROM item; END

CREATE TABLE IF NOT EXISTS jobs (other int)

CREATE TABLE copied AS SELECT id, state, 1.5 AS share FROM jobs

ALTER TABLE copied CHANGE id state bigint, CHANGE state id char(4), RENAME AS shop.2copied

CREATE TABLE moods (a enum('😀', 'why?', '😢!'), b set('x', '👍 up'), c serial, d int UNIQUE)

CREATE TABLE reactions (a varchar(9) DEFAULT 'é😀', b char(9) DEFAULT 'why?', c enum('x', '👍') DEFAULT '👍') CHARSET utf8mb4

SET sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES', explicit_defaults_for_timestamp = OFF

CREATE TABLE "a""b" ("c d" real, e varchar(9) DEFAULT 'c:\', f timestamp, g timestamp(2), h timestamp NULL)

/* MariaDB */ SET sql_mode = ORACLE

/* MariaDB */ CREATE TABLE ported (a number, b number(5), c varchar2(3), d date, e clob, f blob, g raw(2), h mariadb_schema.date)

SET sql_mode = DEFAULT, explicit_defaults_for_timestamp = ON

ALTER DATABASE CHARACTER SET cp1251

CREATE TABLE russian (a text, b varchar(5) COLLATE utf8mb4_bin, at point NOT NULL /*!80003 SRID 4326 */, SPATIAL KEY (at))

/* MySQL */ SET sql_generate_invisible_primary_key = ON

CREATE TABLE keyless (a int)

/* MySQL */ SET sql_generate_invisible_primary_key = OFF

/* MySQL */ ALTER TABLE keyless ADD UNIQUE ((a + 1)), ADD b json DEFAULT (json_array()), ALTER my_row_id SET VISIBLE

/* MySQL */ CREATE TABLE embedded (/*!90000 v vector(3), */ a char(2) CHARSET ascii, b char(2))

/* MariaDB */ CREATE SEQUENCE numbers START WITH 5

/* MariaDB */ CREATE OR REPLACE TABLE keyless (a int DEFAULT NEXT VALUE FOR numbers, b text UNIQUE, c uuid DEFAULT uuid(), d inet6)

/* MariaDB */ CREATE TABLE audited (id int PRIMARY KEY, b text UNIQUE) WITH SYSTEM VERSIONING

/* MariaDB */ SET STATEMENT system_versioning_alter_history = KEEP FOR ALTER TABLE audited WAIT 5 ADD c int

/* MariaDB */ SET binlog_alter_two_phase = ON

ALTER TABLE russian ADD once int

CREATE DATABASE /*!32312 IF NOT EXISTS*/ `shop2` /*!40100 DEFAULT CHARACTER SET latin2 */ /*!80016 DEFAULT ENCRYPTION='N' */

CREATE TABLE shop2.moved (a char(1))

RENAME TABLE shop2.moved TO moved, russian TO shop2.russian

DROP DATABASE shop2
